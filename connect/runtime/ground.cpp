// Braid, Apache-2.0.
#include "connect/runtime/ground.hpp"

#include <sstream>

#include "config/units.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kKeptLines = 100, kLeastBytesOfTask = 1 << 20;

struct FateOfFields {
  const char *of_one, *of_several;
};
constexpr std::pair<Notices::Fields Notices::*, FateOfFields> kFatesOfFields[] = {
    {&Notices::ignored, {"has no column, and is left out: ", "have no column, and are left out: "}},
    {&Notices::overflowed, {"fits no column, and is in _overflow: ", "fit no column, and are in _overflow: "}}};

std::string place_of(std::string_view kind, const Input& input) {
  return std::string(kind) + input.topic.name + '/' + std::to_string(input.partition);
}

std::string place_of_ends(const Input& input) {
  return "ends/" + place_of(Ground::kind_of(input), input);
}

std::string place_of_landmark(const Input& input) {
  return "landmark/" + place_of(Ground::kind_of(input), input);
}

}  // namespace

Turn NodeShare::take_turn(const std::string& connector) {
  const std::lock_guard lock(mutex_);
  std::erase_if(turns_, [](auto& each) {
    return std::all_of(each.second.begin(), each.second.end(), [](const auto& turn) { return turn.expired(); });
  });
  auto& turns = turns_[connector];
  std::erase_if(turns, [](const auto& turn) { return turn.expired(); });
  Turn turn{std::make_shared<bool>(), turns};
  turns.push_back(turn.own);
  return turn;
}

std::size_t NodeShare::bytes_of_task(const ext::Broker& broker) const {
  const std::uint64_t all = memory_bytes_ != 0 ? memory_bytes_ : broker.memory_budget_bytes() / 8;
  return std::max<std::size_t>(all / std::max<std::size_t>(tasks, 1), kLeastBytesOfTask);
}

Ground::Ground(ext::Shard& its_shard, NodeShare& its_node, std::string its_name)
    : shard(its_shard),
      broker(ext::BuiltInBroker::of(shard.broker())),
      node(its_node),
      name(std::move(its_name)),
      messages(broker.counter("messages", "Messages that were delivered and committed.", {{"connector", name}})),
      bytes(broker.counter("bytes", "Bytes in the keys and values of delivered messages.", {{"connector", name}})),
      filtered(broker.counter("filtered", "Messages that were skipped.", {{"connector", name}})),
      dead_letters(broker.counter("dead_letters", "Messages that became dead letters.", {{"connector", name}})),
      failures(broker.counter("failures", "Retried attempts.", {{"connector", name}})),
      missed(broker.counter("missed", "Offsets that were deleted before they were read.", {{"connector", name}})),
      lag(broker.gauge("lag", "A sink's lag: offsets after its committed positions.", {{"connector", name}})),
      failing(broker.gauge("failing", "Tasks whose last attempt has failed.", {{"connector", name}})),
      gaps(broker.counter("gaps", "Times that a source could not continue where it had stopped.",
                          {{"connector", name}})),
      ignored_values(broker.counter("ignored_fields", "Fields that were left out because they have no column.",
                                    {{"connector", name}})),
      overflowed_values(
          broker.counter("overflow_fields", "Fields that went into a table's overflow column.", {{"connector", name}})),
      expiring(broker.gauge("expiring", "Unread offsets that are in the last fifth of their retention.",
                            {{"connector", name}})) {}

std::optional<std::string> Ground::stored(std::string_view what) const {
  const auto found = shard.state().find(key(what));
  return found == shard.state().end() ? std::nullopt : std::optional(found->second);
}

std::vector<std::string> Ground::keys(std::string_view start) const {
  const std::string prefix = key(start);
  std::vector<std::string> found;
  const ext::Shard::State& state = shard.state();
  for (auto each = state.lower_bound(prefix); each != state.end() && each->first.starts_with(prefix); ++each)
    found.push_back(each->first);
  return found;
}

std::optional<std::int64_t> Ground::offset(std::string_view kind, const Input& input) const {
  const auto text = stored(place_of(kind, input));
  if (!text || !text->starts_with(input.topic.id)) return std::nullopt;
  return parse_integer(std::string_view(*text).substr(input.topic.id.size() + 1));
}

void Ground::put_offset(ext::Transaction& transaction, std::string_view kind, const Input& input,
                        std::int64_t offset) const {
  transaction.put(key(place_of(kind, input)),
                  offset < 0 ? std::nullopt : std::optional(input.topic.id + ' ' + std::to_string(offset)));
}

std::optional<Ground::Landmark> Ground::landmark(const Input& input, std::int64_t position) const {
  std::istringstream text(stored(place_of_landmark(input)).value_or(""));
  std::string topic;
  std::int64_t its_position = 0;
  Landmark it;
  text >> topic >> its_position >> it.offset >> it.time_ms;
  return text && topic == input.topic.id && its_position == position ? std::optional(it) : std::nullopt;
}

void Ground::put_landmark(ext::Transaction& transaction, const Input& input, std::int64_t position,
                          const std::optional<Landmark>& it) const {
  transaction.put(key(place_of_landmark(input)),
                  it ? std::optional(input.topic.id + ' ' + std::to_string(position) + ' ' +
                                     std::to_string(it->offset) + ' ' + std::to_string(it->time_ms))
                     : std::nullopt);
}

std::set<std::int64_t> Ground::ends(const Input& input) const {
  std::set<std::int64_t> offsets;
  std::istringstream text(stored(place_of_ends(input)).value_or(""));
  for (std::int64_t each = 0; text >> each;) offsets.insert(each);
  return offsets;
}

void Ground::put_ends(ext::Transaction& transaction, const Input& input, const std::set<std::int64_t>& offsets) const {
  std::string text;
  for (const std::int64_t each : offsets) text += std::to_string(each) + ' ';
  transaction.put(key(place_of_ends(input)), offsets.empty() ? std::nullopt : std::optional(std::move(text)));
}

void Ground::forget() {
  for (const auto& each : {messages, bytes, filtered, dead_letters, failures, missed, lag, gaps, ignored_values,
                           overflowed_values, expiring})
    *each = 0;
  noticed_ = {};
  lines_.clear();
}

void Ground::take_notices(Notices notices) {
  *gaps += std::ssize(notices.gaps);
  *ignored_values += notices.ignored.values;
  *overflowed_values += notices.overflowed.values;
  for (const std::string& each : notices.gaps) say(each, true);
  if (!notices.gaps.empty()) noticed_.gaps = {format_moment(shard.time_ms()) + ": " + notices.gaps.back()};
  for (const std::string& each : notices.warnings)
    if (noticed_.warnings.size() < Notices::kMostKept && noticed_.warnings.insert(each).second) say(each, true);
  for (const auto& [kind, fate] : kFatesOfFields)
    for (const std::string& each : (notices.*kind).names)
      if (auto& known = (noticed_.*kind).names; known.size() < Notices::kMostKept && known.insert(each).second)
        say(std::string("a field ") + fate.of_one, true, each);
}

void Ground::forget_warnings() {
  noticed_ = {.gaps = std::move(noticed_.gaps)};
}

std::vector<std::string> Ground::notes() const {
  std::vector<std::string> all = noticed_.gaps;
  all.insert(all.end(), noticed_.warnings.begin(), noticed_.warnings.end());
  for (const auto& [kind, fate] : kFatesOfFields) {
    std::string names;
    for (const std::string& each : (noticed_.*kind).names) names.append(names.empty() ? "" : ", ").append(each);
    if (!names.empty()) all.push_back(std::string("these fields ") + fate.of_several + names);
  }
  return all;
}

void Ground::say(std::string text, bool is_warning, const std::string& detail) {
  const std::string logged = name + ": " + text + (detail.empty() ? "" : "(see `braid connect logs " + name + "`)");
  is_warning ? shard.warn(logged) : shard.log(logged);
  const std::size_t public_bytes = text.size();
  lines_.push_back({lines_.empty() ? 1 : lines_.back().number + 1, shard.time_ms(), is_warning,
                    std::move(text) + detail, public_bytes});
  if (lines_.size() > kKeptLines) lines_.pop_front();
}

}  // namespace braid::connect
