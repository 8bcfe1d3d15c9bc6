// Braid, Apache-2.0.
//
// A text with placeholders, as EMQX's users write them: "devices:${payload.id}". In the braces stands any expression
// of rules/, over `payload`, `key`, `topic`, `headers`, `timestamp`, `partition` and `offset`.
#pragma once

#include "config/json.hpp"
#include "connect/driver/driver.hpp"

namespace braid::connect {

/// An item as patterns see it. Its payload is read as JSON once, when the first of them asks for a part of it.
class ItemView {
 public:
  explicit ItemView(const Item& item);
  ~ItemView();
  const Item& item() const { return item_; }
  /// The payload as a tree, with its logical types. Throws Refused unless it is JSON.
  Json document() const;

 private:
  friend class Condition;
  friend class Pattern;
  struct Inside;
  const Item& item_;
  std::unique_ptr<Inside> inside_;
};

class Pattern {
 public:
  /// Throws std::invalid_argument, but not for an option of the kind `pattern`: those are checked.
  explicit Pattern(std::string_view text);

  /// These two throw Refused when an expression fails. What is not there is an empty text, or null.
  /// `type_marks` receives the logical types of the JSON that the placeholders yield.
  std::string text(const ItemView& item, std::string* type_marks = nullptr) const;
  /// Of a pattern that is one placeholder and no more, what it yields, with its type; else the text. A path into a
  /// payload that is not JSON is refused.
  Json value(const ItemView& item) const;

  /// For those who bind or escape values themselves: `literals` has one more than `placeholders`, which stand between.
  std::span<const std::string> literals() const;
  std::vector<Json> placeholders(const ItemView& item) const;

 private:
  struct Inside;
  std::shared_ptr<const Inside> inside_;
};

/// Reads JSON with all its digits. Throws Refused.
Json read_document(std::string_view text, std::string_view type_marks = {});

/// An expression that is true of an item or not, such as `payload.t > 30`. It throws as a Pattern does.
class Condition {
 public:
  explicit Condition(std::string_view text);
  bool is_true(const ItemView& item) const;

 private:
  struct Inside;
  std::shared_ptr<const Inside> inside_;
};

}  // namespace braid::connect
