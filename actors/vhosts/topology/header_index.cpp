// Braid, Apache-2.0.
//
// See header_index.hpp.
#include "actors/vhosts/topology/header_index.hpp"

#include <algorithm>
#include <functional>
#include <optional>

#include "actors/routing/index/hash.hpp"

namespace braid::amqp {

namespace {

constexpr std::string_view match_argument = "x-match";

struct Mode {
  bool any = false;
  bool with_x = false;
};

Mode mode_of(const Table& arguments) {
  const auto value = arguments.find(match_argument);
  if (!value || !value->is_text()) return {};
  const auto text = value->as_text();
  return {text == "any" || text == "any-with-x", text == "all-with-x" || text == "any-with-x"};
}

bool asks_for(std::string_view name, const Mode& mode) {
  return mode.with_x ? name != match_argument : !name.starts_with("x-");
}

/// `header(name)` is the value of the first header of that name, if there is one.
template <class Header>
bool satisfied(const Table& arguments, const Header& header) {
  const Mode mode = mode_of(arguments);
  for (const Field& asked : arguments) {
    if (!asks_for(asked.name, mode)) continue;
    const std::optional<FieldValue> value = header(asked.name);
    const bool is_met = value && (asked.value.type() == FieldType::none || same_value(asked.value, *value));
    if (is_met == mode.any) return mode.any;
  }
  return !mode.any;
}

}  // namespace

bool same_value(const FieldValue& a, const FieldValue& b) {
  if (a.is_integer() || b.is_integer()) return a.is_integer() && b.is_integer() && a.as_integer() == b.as_integer();
  if (a.is_real() || b.is_real()) return a.is_real() && b.is_real() && a.as_real() == b.as_real();
  if (a.is_bytes() || b.is_bytes()) return a.is_bytes() && b.is_bytes() && a.as_text() == b.as_text();
  return a == b;
}

Refusal check_header_arguments(const Table& arguments) {
  const auto value = arguments.find(match_argument);
  if (!value) return {};
  if (!value->is_text()) {
    std::string text = "Invalid x-match field type " + std::string(name_of(value->type())) + " (value ";
    value->print(text);
    return TopologyError{ReplyCode::precondition_failed, text + "); expected longstr"};
  }
  const auto text = value->as_text();
  if (text == "all" || text == "any" || text == "all-with-x" || text == "any-with-x") return {};
  return TopologyError{ReplyCode::precondition_failed, "Invalid x-match field value <<\"" + std::string(text) +
                                                           "\">>; expected all, any, all-with-x, or any-with-x"};
}

bool headers_match(const Table& arguments, const Table& headers) {
  return satisfied(arguments, [&headers](std::string_view name) { return headers.find(name); });
}

/// Leaves in `entries` those that match. A client chooses the size of both tables, and may repeat names: so a list is
/// taken once, a binding is compared once, and a header is not searched for from the beginning.
void HeaderIndex::collect(const Table& headers, Scratch& scratch) const {
  auto& lists = scratch.lists;
  auto& entries = scratch.entries;
  auto& names = scratch.names;
  lists.clear();
  entries.clear();
  names.clear();
  scratch.values.clear();
  for (const Field& field : headers) {
    names.emplace_back(field.name, scratch.values.size());
    scratch.values.push_back(field.value);
    for (const std::uint64_t hash : {hash_of(field.name), hash_of(field)})
      if (const auto found = entries_.find(hash); found != entries_.end()) lists.push_back(&found->second);
  }
  if (lists.empty()) return;
  std::sort(lists.begin(), lists.end(), std::less<>());
  lists.erase(std::unique(lists.begin(), lists.end()), lists.end());
  for (const auto* list : lists) entries.insert(entries.end(), list->begin(), list->end());
  std::sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) { return a.binding < b.binding; });
  const auto is_same = [](const Entry& a, const Entry& b) { return a.binding == b.binding; };
  entries.erase(std::unique(entries.begin(), entries.end(), is_same), entries.end());
  std::sort(names.begin(), names.end());
  const auto header = [&](std::string_view name) -> std::optional<FieldValue> {
    const auto at = std::lower_bound(names.begin(), names.end(), std::make_pair(name, std::size_t{0}));
    if (at == names.end() || at->first != name) return std::nullopt;
    return scratch.values[at->second];
  };
  std::erase_if(entries, [&header](const Entry& entry) { return !satisfied(entry.arguments, header); });
}

std::uint64_t HeaderIndex::hash_of(std::string_view name) const {
  return routing::hash_text(name, seed_);
}

/// Values that same_value takes for equal have one hash.
std::uint64_t HeaderIndex::hash_of(const Field& field) const {
  const std::uint64_t name = hash_of(field.name);
  const FieldValue& value = field.value;
  if (value.is_integer()) return routing::fold_multiply(name ^ static_cast<std::uint64_t>(value.as_integer()), 3);
  if (value.is_bytes()) return routing::hash_text(value.as_text(), name);
  return routing::fold_multiply(name, 5);
}

template <class Visit>
void HeaderIndex::each_asked(const Table& arguments, Visit&& visit) const {
  const Mode mode = mode_of(arguments);
  for (const Field& asked : arguments)
    if (asks_for(asked.name, mode)) visit(asked.value.type() == FieldType::none ? hash_of(asked.name) : hash_of(asked));
}

std::size_t HeaderIndex::hanging_at(std::uint64_t hash) const {
  const auto found = entries_.find(hash);
  return found == entries_.end() ? 0 : found->second.size();
}

void HeaderIndex::add(std::uint32_t binding, const Table& arguments) {
  std::vector<Hook>& hooks = hooks_[binding];
  const auto hang = [&](std::optional<std::uint64_t> hash) {
    std::vector<Entry>& list = list_at(hash);
    list.push_back({binding, static_cast<std::uint32_t>(hooks.size()), arguments});
    hooks.push_back({hash, list.size() - 1});
    ++hanging_;
  };
  if (mode_of(arguments).any) return each_asked(arguments, hang);
  std::optional<std::uint64_t> least;
  each_asked(arguments, [&](std::uint64_t hash) {
    if (!least || hanging_at(hash) < hanging_at(*least)) least = hash;
  });
  hang(least);  // "all" of nothing always matches
}

/// The last of each list takes its place.
void HeaderIndex::remove(std::uint32_t binding) {
  for (const Hook& hook : hooks_[binding]) {
    std::vector<Entry>& list = list_at(hook.hash);
    const Entry last = list.back();
    hooks_[last.binding][last.hook].place = hook.place;
    list[hook.place] = last;
    list.pop_back();
    if (hook.hash && list.empty()) entries_.erase(*hook.hash);
    --hanging_;
  }
  hooks_.erase(binding);
}

}  // namespace braid::amqp
