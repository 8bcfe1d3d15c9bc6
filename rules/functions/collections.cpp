// Braid, Apache-2.0.
//
// Maps, lists, and the first value that is there.
#include <algorithm>

#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

/// "a.b" as the path a, b.
std::span<const Value> dotted_path(const Call& call) {
  std::string_view rest = call.text(0);
  call.evaluation.spend(8 * rest.size());
  const std::span<Value> path =
      call.evaluation.new_list(1 + static_cast<std::size_t>(std::count(rest.begin(), rest.end(), '.')));
  for (Value& each : path) {
    each = Value::of_text(rest.substr(0, rest.find('.')));
    rest.remove_prefix(std::min(rest.size(), each.text().size() + 1));
  }
  return path;
}

/// One name, or a list of them.
std::span<const Value> listed_path(const Call& call) {
  const std::span<const Value> path = call[0].is(Kind::list) ? call[0].items() : call.arguments.first(1);
  call.evaluation.spend(20 * path.size());
  for (const Value each : path)
    if (!each.is(Kind::text)) call.fail_expecting(0, "a name, or a list of names");
  return path;
}

Value at_path(Value value, std::span<const Value> path, Evaluation& evaluation) {
  for (const Value each : path) value = member_of(opened(value, evaluation), each.text(), evaluation);
  return value;
}

template <std::span<const Value> (*path_of)(const Call&)>
Value got(const Call& call) {
  const Value found = at_path(call[1], path_of(call), call.evaluation);
  return found.is_missing() && call.has(2) ? call[2] : found;
}

template <std::span<const Value> (*path_of)(const Call&)>
Value put(const Call& call) {
  return with_member(call.map(2), path_of(call), call[1], call.evaluation);
}

Value mapped(const Call& call, Value (*of)(const Member&, Evaluation&)) {
  const std::span<const Member> members = call.map(0).members();
  const std::span<Value> items = call.evaluation.new_list(members.size());
  for (std::size_t i = 0; i < items.size(); ++i) items[i] = of(members[i], call.evaluation);
  return Value::of_list(items);
}

Value name_of_member(const Member& member, Evaluation&) {
  return Value::of_text(member.name);
}

Value entry_of_member(const Member& member, Evaluation& evaluation) {
  const Member parts[] = {{"key", Value::of_text(member.name)}, {"value", member.value}};
  return new_map_of(parts, evaluation);
}

Value without_member(const Call& call) {
  const std::span<const Member> old = call.map(1).members();
  const std::string_view name = call.text(0);
  call.evaluation.spend(old.size() * (name.size() / 16));
  const std::span<Member> kept = call.evaluation.new_map(old.size());
  return Value::of_map({kept.begin(), std::copy_if(old.begin(), old.end(), kept.begin(),
                                                   [&](const Member& each) { return each.name != name; })});
}

Value merged(const Call& call) {
  Value map = call.map(0);
  for (const Member& each : call.map(1).members()) {
    const Value name = Value::of_text(each.name);
    map = with_member(map, {&name, 1}, each.value, call.evaluation);
  }
  return map;
}

std::size_t count_leaves(Value map, Evaluation& evaluation) {
  evaluation.spend(4 * map.members().size());
  std::size_t count = 0;
  for (const Member& each : map.members()) count += each.value.is(Kind::map) ? count_leaves(each.value, evaluation) : 1;
  return count;
}

/// Fills `leaves` from the front, and returns the rest of it.
std::span<Member> add_leaves(Value map, const std::string& prefix, std::span<Member> leaves, const Call& call) {
  for (const Member& each : map.members()) {
    std::string name = prefix;
    name += each.name;
    call.evaluation.spend(name.size());
    if (each.value.is(Kind::map)) {
      name += call.text(1);
      leaves = add_leaves(each.value, name, leaves, call);
      continue;
    }
    const std::span<char> kept = call.evaluation.new_text(name.size());
    std::ranges::copy(name, kept.begin());
    leaves.front() = {{kept.data(), kept.size()}, each.value};
    leaves = leaves.subspan(1);
  }
  return leaves;
}

Value flattened(const Call& call) {
  const Value map = call.map(0);
  const std::span<Member> leaves = call.evaluation.new_map(count_leaves(map, call.evaluation));
  add_leaves(map, "", leaves, call);
  return Value::of_map(leaves);
}

Value names_and_values(const Call& call) {
  const std::span<const Member> members = call.map(0).members();
  const std::span<Value> items = call.evaluation.new_list(2 * members.size());
  std::size_t count = 0;
  for (const Member& each : members) {
    if (each.value.kind() <= Kind::null || each.value.kind() >= Kind::list) continue;
    items[count++] = Value::of_text(each.name);
    items[count++] = as_text(each.value, call.evaluation);
  }
  return Value::of_list(items.first(count));
}

std::span<const Value> some_items(const Call& call, std::size_t index) {
  const std::span<const Value> items = call.list(index);
  if (items.empty()) fail("the list is empty");
  return items;
}

Value nth(const Call& call) {
  const std::span<const Value> items = some_items(call, 1);
  return items[static_cast<std::size_t>(call.integer(0, 1, std::ssize(items)) - 1)];
}

Value sublist(const Call& call) {
  const std::size_t last = call.arguments.size() - 1;
  std::span<const Value> items = call.list(last);
  if (last == 2) items = items.subspan(std::min(call.size(0, 1) - 1, items.size()));
  return Value::of_list(items.first(std::min(call.size(last - 1), items.size())));
}

Value contained(const Call& call) {
  const std::span<const Value> items = call.list(1);
  return Value::of_boolean(
      std::any_of(items.begin(), items.end(), [&](Value each) { return is_same(call[0], each, call.evaluation); }));
}

Value sum_of(std::span<const Value> items, const Call& call) {
  call.evaluation.spend(4 * items.size());
  std::int64_t integer = 0;
  double real = 0;
  bool is_integer = true;
  for (const Value each : items) {
    if (!each.is_number()) fail("expected numbers, not " + kind_name(each));
    is_integer = is_integer && each.is(Kind::integer) && !__builtin_add_overflow(integer, each.integer(), &integer);
    real += each.real();
  }
  return is_integer ? Value::of_integer(integer) : finite(real);
}

Value average(const Call& call) {
  const std::span<const Value> items = some_items(call, 0);
  return finite(sum_of(items, call).real() / static_cast<double>(items.size()));
}

template <bool is_greatest>
Value extreme(const Call& call) {
  const std::span<const Value> items = call.has(1) ? call.arguments : some_items(call, 0);
  call.evaluation.spend(10 * items.size());
  Value best = items.front();
  for (const Value each : items) {
    const std::partial_ordering order = order_of(each, best, call.evaluation);
    if (order == std::partial_ordering::unordered) fail("expected numbers only, or texts only");
    if (is_greatest ? order > 0 : order < 0) best = each;
  }
  return best;
}

template <bool skips_empty>
Value first_there(const Call& call) {
  const std::span<const Value> items = call.has(1) ? call.arguments : call.list(0);
  call.evaluation.spend(2 * items.size());
  for (const Value each : items)
    if (each.kind() > Kind::null && !(skips_empty && each.is(Kind::text) && each.text().empty())) return each;
  return items.empty() ? Value() : items.back();
}

Value is_empty(const Call& call) {
  if (call[0].is(Kind::text) && call[0].text().empty()) return Value::of_boolean(true);
  const Value it = opened(call[0], call.evaluation);
  return Value::of_boolean(it.kind() >= Kind::list && it.items().empty() && it.members().empty());
}

constexpr Function kCollectionFunctions[] = {
    {"map", 1, 1, 0, [](const Call& c) { return c.map(0); }},
    {"map_new", 0, 0, 0, [](const Call&) { return Value::of_map({}); }},
    {"map_get", 2, 3, 0, got<dotted_path>},
    {"mget", 2, 3, 0, got<listed_path>},
    {"map_put", 3, 3, 0, put<dotted_path>},
    {"mput", 3, 3, 0, put<listed_path>},
    {"map_remove", 2, 2, 0, without_member},
    {"map_merge", 2, 2, 0, merged},
    {"map_flatten", 2, 2, 0, flattened},
    {"map_keys", 1, 1, 0, [](const Call& c) { return mapped(c, name_of_member); }},
    {"map_values", 1, 1, 0, [](const Call& c) { return values_of(c.map(0).members(), c.evaluation); }},
    {"map_to_entries", 1, 1, 0, [](const Call& c) { return mapped(c, entry_of_member); }},
    {"map_to_redis_hset_args", 1, 1, 0, names_and_values},
    {"map_size", 1, 1, 0, [](const Call& c) { return Value::of_integer(std::ssize(c.map(0).members())); }},
    {"payload", 0, 1, 0,
     [](const Call& c) {
       return c.has(0) ? at_path(c.evaluation.document(), dotted_path(c), c.evaluation)
                       : c.evaluation.field(Field::payload);
     }},
    {"contains", 2, 2, 0, contained},
    {"first", 1, 1, 0, [](const Call& c) { return some_items(c, 0).front(); }},
    {"last", 1, 1, 0, [](const Call& c) { return some_items(c, 0).back(); }},
    {"length", 1, 1, 0, [](const Call& c) { return Value::of_integer(std::ssize(c.list(0))); }},
    {"nth", 2, 2, 0, nth},
    {"sublist", 2, 3, 0, sublist},
    {"sum", 1, 1, 0, [](const Call& c) { return sum_of(c.list(0), c); }},
    {"avg", 1, 1, 0, average},
    {"min", 1, Function::any_number, 0, extreme<false>},
    {"max", 1, Function::any_number, 0, extreme<true>},
    {"is_empty", 1, 1, 0, is_empty},
    {"coalesce", 1, Function::any_number, 0, first_there<false>},
    {"coalesce_ne", 1, Function::any_number, 0, first_there<true>},
};

}  // namespace

std::span<const Function> collection_functions() {
  return kCollectionFunctions;
}

}  // namespace braid::rules
