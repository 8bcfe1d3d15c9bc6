// Braid, Apache-2.0.
#include "connect/driver/pattern.hpp"

#include <openssl/rand.h>

#include <chrono>

#include "rules/expression.hpp"
#include "rules/json_text.hpp"

namespace braid::connect {
namespace {

class RealSurroundings final : public rules::Surroundings {
  std::optional<std::int64_t> time_ms() const override {
    using namespace std::chrono;
    return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
  }
  std::optional<std::uint64_t> roll_dice() const override {
    std::uint64_t bits = 0;
    return ::RAND_bytes(reinterpret_cast<unsigned char*>(&bits), sizeof bits) == 1 ? std::optional(bits) : std::nullopt;
  }
};
const RealSurroundings kSurroundings{};

template <class Compiled>
Compiled compiled(Result<Compiled, rules::Problem> result, std::string_view text) {
  if (!result) throw std::invalid_argument(rules::describe(result.error(), text));
  return std::move(*result);
}

template <class Value>
Value evaluated(Result<Value, rules::Problem> result) {
  if (!result) throw Refused(result.error().text);
  return std::move(*result);
}

}  // namespace

struct ItemView::Inside final : rules::Message {
  explicit Inside(const Item& its) : item(its) {}

  rules::Value field(rules::Field which, rules::Evaluation& in) const override {
    using rules::Field, rules::Value;
    const auto text = [](const std::optional<std::string>& it) { return it ? Value::of_text(*it) : Value(); };
    const auto number = [](std::int64_t it) { return it < 0 ? Value() : Value::of_integer(it); };
    switch (which) {
      case Field::payload:
        return text(item.value);
      case Field::key:
        return text(item.key);
      case Field::topic:
        return Value::of_text(item.topic);
      case Field::headers:
        return in.map_of(item.headers);
      case Field::timestamp:
        return number(item.time_ms);
      case Field::partition:
        return number(item.own_partition());
      case Field::offset:
        return number(item.own_offset());
      default:
        return {};
    }
  }

  std::string_view payload_types() const override { return item.value_types; }

  std::optional<rules::Value> decoded_key(rules::Evaluation& in) const override {
    if (!item.key || item.key_types.empty()) return std::nullopt;
    return rules::read_json(*item.key, in, item.key_types);
  }

  const Item& item;
  rules::Evaluation evaluation{*this, rules::budget_off_loop, &kSurroundings};
};

ItemView::ItemView(const Item& item) : item_(item), inside_(std::make_unique<Inside>(item)) {}
ItemView::~ItemView() = default;

Json ItemView::document() const {
  return read_document(item_.value ? std::string_view(*item_.value) : "", item_.value_types);
}

Json read_document(std::string_view text, std::string_view type_marks) {
  auto document = rules::parse_document(text, type_marks);
  if (!document) throw Refused(document.error());
  return std::move(*document);
}

struct Pattern::Inside {
  rules::Pattern it;
};

Pattern::Pattern(std::string_view text)
    : inside_(std::make_shared<Inside>(Inside{compiled(rules::Pattern::compile(text), text)})) {}

std::string Pattern::text(const ItemView& item, std::string* type_marks) const {
  return evaluated(inside_->it.text(item.inside_->evaluation, {}, type_marks));
}

Json Pattern::value(const ItemView& item) const {
  Json result = evaluated(inside_->it.value(item.inside_->evaluation));
  if (result.logical_type() == LogicalType::missing && item.item().value && item.inside_->evaluation.lacks_document())
    throw Refused("it is not JSON");
  return result;
}

std::span<const std::string> Pattern::literals() const {
  return inside_->it.literals();
}

std::vector<Json> Pattern::placeholders(const ItemView& item) const {
  return evaluated(inside_->it.placeholders(item.inside_->evaluation));
}

struct Condition::Inside {
  rules::Expression it;
};

Condition::Condition(std::string_view text)
    : inside_(std::make_shared<Inside>(Inside{compiled(rules::Expression::compile(text), text)})) {}

bool Condition::is_true(const ItemView& item) const {
  return evaluated(inside_->it.is_true(item.inside_->evaluation));
}

}  // namespace braid::connect
