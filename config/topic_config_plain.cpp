// Braid, Apache-2.0.
#include "config/topic_config_plain.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "config/config_list.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

using Type = TopicConfigInfo::Type;

constexpr auto largest_long = std::numeric_limits<std::int64_t>::max();
constexpr auto largest_int = std::numeric_limits<std::int32_t>::max();

/// What Kafka does and Braid does not, and how that is said to who asks for a setting's documentation.
struct Reason {
  std::string_view of_what, text;
};
constexpr Reason files{"segment files, which Braid's partitions do not have",
                       "Has no effect: it controls the layout of Kafka's segment files."};
constexpr Reason replication{"replicas", "Has no effect: replication is set for the cluster, not per topic."};
constexpr Reason flushes{"disk syncs, which `durability` controls",
                         "Has no effect: the setting durability controls when writes are synced."};

template <std::int64_t minimum, std::int64_t maximum>
std::optional<std::string> whole_number(std::string_view text) {
  const auto value = parse_integer(text);
  return value && *value >= minimum && *value <= maximum ? std::optional(std::to_string(*value)) : std::nullopt;
}

std::optional<std::string> boolean(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return lower == "true" || lower == "false" ? std::optional(std::move(lower)) : std::nullopt;
}

/// Pairs of a partition and a broker, or `*`.
std::optional<std::string> replicas(std::string_view text) {
  const std::vector<std::string> items = split_config_list(text);
  const auto is_number = [](std::string_view digits) {
    return !digits.empty() && digits.find_first_not_of("0123456789") == std::string_view::npos;
  };
  const auto is_pair = [&](std::string_view item) {
    const std::size_t colon = item.find(':');
    return colon != std::string_view::npos && is_number(item.substr(0, colon)) && is_number(item.substr(colon + 1));
  };
  const bool all = items.size() == 1 && items.front() == "*";
  if (!all && !std::all_of(items.begin(), items.end(), is_pair)) return std::nullopt;
  return join_config_list(items);
}

constexpr std::string_view from_0 = "0 to 9223372036854775807", from_1 = "1 to 9223372036854775807";
constexpr std::string_view some_replicas = "`*`, or partitions and brokers as `0:1,1:1`";
constexpr std::string_view yes_or_no = "`true`, `false`";

constexpr PlainTopicConfig row(std::string_view name, Type type, std::string_view value, std::string_view takes,
                               std::optional<std::string> (*normalize)(std::string_view), const Reason& reason) {
  return {{name, type, takes, value, reason.text}, value, reason.of_what, normalize};
}

constexpr std::array plain_configs{
    row("file.delete.delay.ms", Type::int64, "60000", from_0, whole_number<0, largest_long>, files),
    row("flush.messages", Type::int64, "9223372036854775807", from_1, whole_number<1, largest_long>, flushes),
    row("flush.ms", Type::int64, "9223372036854775807", from_0, whole_number<0, largest_long>, flushes),
    row("follower.replication.throttled.replicas", Type::list, "", some_replicas, replicas, replication),
    row("index.interval.bytes", Type::int32, "4096", "0 to 2147483647", whole_number<0, largest_int>, files),
    row("leader.replication.throttled.replicas", Type::list, "", some_replicas, replicas, replication),
    row("preallocate", Type::boolean, "false", yes_or_no, boolean, files),
    row("segment.index.bytes", Type::int32, "10485760", "4 to 2147483647", whole_number<4, largest_int>, files),
    row("segment.jitter.ms", Type::int64, "0", from_0, whole_number<0, largest_long>, files),
    row("unclean.leader.election.enable", Type::boolean, "false", yes_or_no, boolean, replication),
};
static_assert(std::is_sorted(plain_configs.begin(), plain_configs.end(),
                             [](const PlainTopicConfig& a, const PlainTopicConfig& b) {
                               return a.info.name < b.info.name;
                             }));

}  // namespace

std::span<const PlainTopicConfig> plain_topic_config_table() {
  return plain_configs;
}

const PlainTopicConfig* find_plain_topic_config(std::string_view name) {
  const auto found = std::find_if(plain_configs.begin(), plain_configs.end(),
                                  [&](const PlainTopicConfig& one) { return one.info.name == name; });
  return found == plain_configs.end() ? nullptr : &*found;
}

}  // namespace braid
