// Braid, Apache-2.0.
//
// What rules want done about a message. Making a plan changes nothing, so it can be made on any thread, made again, or
// only shown.
#pragma once

#include "connect/rules/book.hpp"
#include "connect/rules/circumstances.hpp"
#include "rules/fields.hpp"

namespace braid::connect::ruling {

/// A message or an event. Its names are as its tenant says them.
class Subject : public rules::Message {
 public:
  explicit Subject(const Circumstances& its_circumstances) : circumstances(its_circumstances) {}
  virtual std::string stored_in() const = 0;
  virtual std::vector<std::string> queues() const = 0;
  virtual std::string_view tenant() const = 0;
  std::optional<rules::Value> decoded_payload(rules::Evaluation& evaluation) const final;
  std::optional<rules::Value> decoded_key(rules::Evaluation& evaluation) const final;

  /// The numbers of the rules that it may meet, in their order. Nothing when the budget was spent before that was
  /// known. Without `by_where` only their FROM counts.
  std::optional<rules::Index::Found> candidates(const rules::Index& index, rules::Evaluation& evaluation,
                                                bool by_where) const;

  const Circumstances& circumstances;

 protected:
  ~Subject() = default;
};

inline constexpr std::string_view kPublishEvent = "message.publish";

/// A subject that owns all that it has, and can go to another thread.
struct Written {
  rules::WrittenMessage fields;
  std::string tenant = {}, stored_in = {};
  std::vector<std::string> queues = {};
  std::string payload = {};  ///< unless it is empty, in the place of that among the fields
};

class WrittenSubject final : public Subject {
 public:
  WrittenSubject(const Written& written, const Circumstances& its_circumstances)
      : Subject(its_circumstances), written_(written) {}
  rules::Value field(rules::Field field, rules::Evaluation& evaluation) const override {
    const bool is_apart = field == rules::Field::payload && !written_.payload.empty();
    return is_apart ? rules::Value::of_text(written_.payload) : written_.fields.field(field, evaluation);
  }
  std::string stored_in() const override { return written_.stored_in; }
  std::vector<std::string> queues() const override { return written_.queues; }
  std::string_view tenant() const override { return written_.tenant; }

 private:
  const Written& written_;
};

/// What an action makes of a row.
struct Deed {
  const Action* action;
  ext::Outgoing outgoing = {};  ///< its topic is as the rule says it. Of `set_headers` only the headers
};

/// What one rule makes of a subject: all of it, or with a failure nothing.
struct Outcome {
  std::size_t rows = 0;
  std::vector<Deed> deeds = {};
  std::string failure = {};
  bool is_over_budget = false;
};

/// For a test bench.
struct Details {
  std::vector<Json> rows;
  std::vector<rules::Refusal> refusals;
  std::optional<rules::Place> failed_at;  ///< in its SQL
};

/// What a message may still make rules send. Each gets half of it, so that none leaves the next ones nothing.
struct Allowance {
  std::size_t messages = 8192, bytes = 32 << 20;
};

/// FROM is not looked at.
Outcome apply_rule(const Rule& rule, rules::Evaluation& evaluation, Allowance& allowance, Details* details = nullptr);

struct Plan {
  /// Of the rules that have made rows, or have failed.
  std::vector<std::pair<const Entry*, Outcome>> outcomes = {};
  /// The rules that wanted to read the payload, if it is not JSON.
  std::vector<const Entry*> without_json = {};
  bool is_over_budget = false;
};

/// On a loop: it ends where the budget does.
Plan try_plan(const Book::Chapter& chapter, const Subject& subject);
/// A rule that spends the budget fails, and the next begins a fresh one. Behind the last of those all fail.
Plan make_plan(const Book::Chapter& chapter, const Subject& subject, rules::Budget budget, int budgets);

}  // namespace braid::connect::ruling
