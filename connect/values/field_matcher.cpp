// Braid, Apache-2.0.
#include "connect/values/field_matcher.hpp"

#include "connect/values/scalars.hpp"

namespace braid::connect::values {
namespace {

std::string folded(std::string name) {
  for (char& letter : name)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return name;
}

}  // namespace

void FieldMatcher::add(const std::string& name) {
  exact_.emplace(name, count_);
  if (const auto [place, is_new] = folded_.emplace(folded(name), count_); !is_new) place->second = kNone;
  ++count_;
}

std::size_t FieldMatcher::find(const std::string& name) const {
  if (const auto exact = exact_.find(name); exact != exact_.end()) return exact->second;
  const auto similar = folded_.find(folded(name));
  return similar == folded_.end() ? kNone : similar->second;
}

std::vector<const Json*> FieldMatcher::match(const Json::Object& fields, const Report& report) const {
  std::vector<const Json*> by_column(count_);
  std::vector<const Json::Member*> others;
  for (const Json::Member& field : fields) {
    if (is_missing(field.second)) continue;
    if (const auto exact = exact_.find(field.first); exact != exact_.end())
      by_column[exact->second] = &field.second;
    else
      others.push_back(&field);
  }
  for (const Json::Member* field : others) {
    if (const std::size_t column = find(field->first); column != kNone && !by_column[column])
      by_column[column] = &field->second;
    else if (report)
      report(field->first);
  }
  return by_column;
}

}  // namespace braid::connect::values
