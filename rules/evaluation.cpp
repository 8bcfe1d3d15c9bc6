// Braid, Apache-2.0.
#include "rules/evaluation.hpp"

#include <algorithm>
#include <charconv>

#include "model/decimal.hpp"
#include "rules/json_text.hpp"

namespace braid::rules {

namespace {

constexpr std::size_t kBlockBytes = 16 << 10;

}  // namespace

Result<Json, std::string> Surroundings::decode(std::string_view, std::string_view, std::string_view,
                                               Evaluation&) const {
  return Unexpected{"there are no schemas here"};
}

Evaluation::Evaluation(const Message& message, Budget budget, const Surroundings* surroundings)
    : message_(message), budget_(budget), surroundings_(surroundings) {}

Evaluation::~Evaluation() = default;

const Surroundings& Evaluation::surroundings() const {
  static const Surroundings none;
  return surroundings_ ? *surroundings_ : none;
}

void Evaluation::fail_over_budget(std::string_view of) {
  throw Problem{"it takes too much " + std::string(of), {}, true};
}

void* Evaluation::allocate(std::size_t count, std::size_t each) {
  if (count > room() / each) fail_over_budget("memory");
  const std::size_t size = (count * each + alignof(Value) - 1) & ~(alignof(Value) - 1);
  bytes_ += std::min(size, room());
  spend(size / 2);  // a fresh page costs that
  if (size > free_.size()) {
    if (size > kBlockBytes / 4) return blocks_.emplace_back(new char[size]).get();
    free_ = {blocks_.emplace_back(new char[kBlockBytes]).get(), kBlockBytes};
  }
  return std::exchange(free_, free_.subspan(size)).data();
}

std::span<Value> Evaluation::new_list(std::size_t size) {
  Value* const items = static_cast<Value*>(allocate(size, sizeof(Value)));
  return {items, std::uninitialized_default_construct_n(items, size)};
}

std::span<Member> Evaluation::new_map(std::size_t size) {
  Member* const members = static_cast<Member*>(allocate(size, sizeof(Member)));
  return {members, std::uninitialized_default_construct_n(members, size)};
}

Value Evaluation::copy(std::string_view text) {
  const std::span<char> bytes = new_text(text.size());
  std::copy(text.begin(), text.end(), bytes.begin());
  return Value::of_text({bytes.data(), bytes.size()});
}

Value Evaluation::written_number(std::string_view digits) {
  double nearest = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), nearest).ec != std::errc()) {
    const auto number = Decimal::parse(digits);
    if (!number) throw Problem{"the exponent of a number is too long"};
    nearest = number->to_double();
  }
  return Value::of_written(*new (allocate(1, sizeof(WrittenNumber))) WrittenNumber{digits, nearest});
}

Value Evaluation::from_json(const Json& json) {
  return json.logical_type() == LogicalType::missing ? Value() : from_plain_json(json).with_type(json.logical_type());
}

Value Evaluation::from_plain_json(const Json& json) {
  spend(10);
  if (const auto* it = json.get<Json::Number>()) return written_number(copy(it->text).text());
  if (const auto* it = json.get<bool>()) return Value::of_boolean(*it);
  if (const auto* it = json.get<std::int64_t>()) return Value::of_integer(*it);
  if (const auto* it = json.get<double>()) return Value::of_real(*it);
  if (const auto* it = json.get<std::string>()) return copy(*it);
  if (const auto* it = json.get<Json::Array>()) {
    const std::span<Value> items = new_list(it->size());
    for (std::size_t i = 0; i < items.size(); ++i) items[i] = from_json((*it)[i]);
    return Value::of_list(items);
  }
  if (const auto* it = json.get<Json::Object>()) {
    const std::span<Member> members = new_map(it->size());
    for (std::size_t i = 0; i < members.size(); ++i)
      members[i] = {copy((*it)[i].first).text(), from_json((*it)[i].second)};
    return Value::of_map(members);
  }
  return Value::null();
}

Value Evaluation::field(Field field) {
  const auto index = static_cast<std::size_t>(field);
  if ((known_ >> index & 1) == 0) {
    fields_[index] = message_.field(field, *this);
    known_ |= 1U << index;
  }
  return fields_[index];
}

Value Evaluation::document() {
  try {
    if (!document_) document_ = message_.decoded_payload(*this);
    if (!document_) document_ = read_json(field(Field::payload).text(), *this, message_.payload_types());
  } catch (const Problem& problem) {
    if (problem.is_over_budget) throw;
    document_ = Value::of_bytes(copy(problem.text).text());  // which no document is: it is not read again for each rule
  }
  if (document_->is(Value::Kind::bytes)) throw Problem{std::string(document_->text())};
  return *document_;
}

}  // namespace braid::rules
