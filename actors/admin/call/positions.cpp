// Braid, Apache-2.0.
#include "actors/admin/call/positions.hpp"

#include <fmt/format.h>

#include <set>

#include "actors/log/client_topics.hpp"
#include "config/units.hpp"
#include "model/tenant.hpp"

namespace braid {

std::optional<LogPosition> LogPosition::of(AdminCall& call, std::string_view name, std::string_view otherwise) {
  const std::string text = call.given.has(name) ? call.given.text(name) : std::string(otherwise);
  if (text == "start" || text == "end") return LogPosition{text == "start" ? Is::start : Is::end};
  // In a query a plus that is not escaped has become a blank.
  const Is is = text.starts_with('-')                            ? Is::back
                : text.starts_with('+') || text.starts_with(' ') ? Is::forward
                : text.starts_with('@')                          ? Is::time
                                                                 : Is::offset;
  const auto value = parse_integer(std::string_view(text).substr(is == Is::offset ? 0 : 1));
  if (value && *value >= 0) return LogPosition{is, std::min<std::int64_t>(*value, INT64_MAX / 2)};
  call.invalid(fmt::format("'{}' is not a valid position", name),
               "start, end, an offset, -N, +N, or @ and milliseconds since 1970");
  return std::nullopt;
}

std::optional<LogPosition> LogPosition::of_move(AdminCall& call, std::string_view name) {
  if (!call.given.has("offsets")) return of(call, name, "");
  std::set<std::pair<std::string, std::int64_t>> seen;
  const auto is_new = [&seen](const Json& it) {
    return seen.emplace(it.text("topic"), *it.find("partition")->get<std::int64_t>()).second;
  };
  if (call.given.has(name) || call.given.has("partitions") || call.given.has("topic"))
    call.invalid(fmt::format("'offsets' takes the place of '{}', and of the choice of partitions", name));
  else if (!std::ranges::all_of(call.given.body().items("offsets"), is_new) || seen.empty())
    call.invalid("'offsets' is empty, or names a partition twice");
  else
    return LogPosition{Is::listed};
  return std::nullopt;
}

std::optional<TopicPlace> listed_place(AdminCall& call, const TopicRef& topic, const Json& item) {
  const std::int64_t partition = *item.find("partition")->get<std::int64_t>();
  if (item.find("topic_id") && item.text("topic_id") != format_topic_id(topic->id))
    call.fail(412, "out_of_date", "the topic has been deleted and created again");
  else if (partition >= std::ssize(topic->partitions))
    call.fail(Errc::unknown_partition, fmt::format("the topic has no partition {}", partition));
  else
    return TopicPlace{.topic = topic,
                      .partition = static_cast<std::int32_t>(partition),
                      .at = Offset(*item.find("to")->get<std::int64_t>())};
  return std::nullopt;
}

TopicRef find_topic(AdminCall& call, const std::string& name) {
  TopicRef topic = ClientTopics(call.services.directory).find(whole_name(call.caller.tenant(), name));
  if (!topic) call.fail(Errc::unknown_topic, "there is no topic '" + name + "'");
  return topic;
}

std::optional<std::vector<TopicPlace>> places_of(AdminCall& call, const TopicRef& topic, std::size_t most) {
  std::set<std::int64_t> named;
  if (call.given.has("partition")) named.insert(call.given.number("partition", 0));
  for (const Json& each : call.given.body().items("partitions")) named.insert(*each.get<std::int64_t>());
  // A script whose list came out empty does not mean all.
  if (named.empty() && call.given.has("partitions")) {
    call.invalid("'partitions' is empty", "omit it to select all partitions");
    return std::nullopt;
  }
  const auto count = static_cast<std::int64_t>(topic->partitions.size());
  if (!named.empty() && *named.rbegin() >= count) {
    call.fail(Errc::unknown_partition, fmt::format("the topic has the partitions 0 to {}", count - 1));
    return std::nullopt;
  }
  if (named.empty() && topic->partitions.size() > most) {
    call.invalid(fmt::format("the topic has more than {} partitions", most), "list the partitions that you need");
    return std::nullopt;
  }
  std::vector<TopicPlace> places;
  for (const std::int64_t index : named) places.push_back({topic, static_cast<std::int32_t>(index)});
  for (std::int32_t index = 0; named.empty() && index < count; ++index) places.push_back({topic, index});
  return places;
}

void locate(AdminCall& call, std::vector<TopicPlace>& places, LogPosition position, AdminAgent::Then then) {
  using Is = LogPosition::Is;
  std::vector<AdminAgent::LogFigures> wanted;
  for (const TopicPlace& place : places)
    wanted.push_back({place.topic->partition(PartitionIndex{place.partition})->shard, place.id()});
  const auto find_time = [&call, &places, position](std::size_t i, const AdminAgent::Then& next) {
    TopicPlace& place = places[i];
    if (place.start == place.end) return next();
    call.inquire_partition(place.id(), FindOffset{position.value}, [&call, &place, next](const OffsetFound& found) {
      if (found.error != Errc::none) return call.fail(found.error, {});
      if (found.offset.value >= 0) place.at = std::clamp(found.offset, place.start, place.end);
      next();
    });
  };
  call.measure_logs(std::move(wanted), [=, &call, &places](const std::vector<AdminAgent::LogFigures>& logs) {
    for (std::size_t i = 0; i < places.size(); ++i) {
      TopicPlace& place = places[i];
      if (!logs[i].is_known) return call.fail(Errc::not_leader, "a partition has no reachable leader");
      place.start = logs[i].start;
      place.end = logs[i].end;
      if (position.is == Is::listed && place.at > place.end)
        return call.fail(412, "out_of_date",
                         fmt::format("partition {} ends before the offset {}", place.partition, place.at.value));
      const auto from = [&](Offset otherwise) {
        return std::clamp(place.base.value_or(otherwise), place.start, place.end).value;
      };
      const std::int64_t at = position.is == Is::start     ? place.start.value
                              : position.is == Is::listed  ? place.at.value
                              : position.is == Is::offset  ? position.value
                              : position.is == Is::back    ? from(place.end) - position.value
                              : position.is == Is::forward ? from(place.start) + position.value
                                                           : place.end.value;
      place.at = std::clamp(Offset(at), place.start, place.end);
    }
    position.is == Is::time ? call.one_by_one(places.size(), find_time, then) : then();
  });
}

}  // namespace braid
