// Braid, Apache-2.0.
#include "config/resource_config.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "config/config_list.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

using ResourceRow = ResourceConfigInfo;

constexpr std::int64_t kHourMs = 3'600'000, kDayMs = 24 * kHourMs;
constexpr std::size_t kMostResourceValueBytes = 4096;
constexpr ResourceRow::Range kAnyCount{0, std::numeric_limits<std::int32_t>::max()};
constexpr ResourceRow::Range kSession{100, kDayMs}, kUsualSession{45000, 60000};
constexpr ResourceRow::Range kHeartbeat{10, kHourMs}, kUsualHeartbeat{5000, 15000};
constexpr std::string_view kOfAssignments = "Has no effect: partitions are assigned immediately.";

template <auto field>
std::int64_t broker_value(const KafkaSettings& settings) {
  return settings.*field;
}

constexpr std::array group_rows{
    ResourceRow{"consumer.assignment.interval.ms", ConfigType::int32, "1000", kOfAssignments, kAnyCount, {0, 15000}},
    ResourceRow{"consumer.heartbeat.interval.ms", ConfigType::int32, "5000",
                "The heartbeat interval of members with `group.protocol=consumer`.", kHeartbeat, kUsualHeartbeat,
                broker_value<&KafkaSettings::group_consumer_heartbeat_interval_ms>},
    ResourceRow{"consumer.session.timeout.ms", ConfigType::int32, "45000",
                "The session timeout of members with `group.protocol=consumer`. A member that is silent for this long "
                "is removed.",
                kSession, kUsualSession, broker_value<&KafkaSettings::group_consumer_session_timeout_ms>},
    ResourceRow{"share.assignment.interval.ms", ConfigType::int32, "1000", kOfAssignments, kAnyCount, {0, 15000}},
    ResourceRow{.name = "share.auto.offset.reset",
                .type = ConfigType::text,
                .built_in = "latest",
                .text = "Where a share group starts in a partition that it has never read.",
                .takes = "`latest`, `earliest`, or an age such as `by_duration:P1DT2H3M4.5S`"},
    ResourceRow{"share.delivery.count.limit",
                ConfigType::int32,
                "5",
                "The maximum number of times that a record is delivered to a share group.",
                {1, 1000},
                {2, 10},
                broker_value<&KafkaSettings::share_delivery_count_limit>},
    ResourceRow{"share.heartbeat.interval.ms", ConfigType::int32, "5000",
                "The heartbeat interval of share group members.", kHeartbeat, kUsualHeartbeat,
                broker_value<&KafkaSettings::group_share_heartbeat_interval_ms>},
    ResourceRow{.name = "share.isolation.level",
                .type = ConfigType::text,
                .built_in = "read_uncommitted",
                .text = "Whether a share group receives records of open or aborted transactions.",
                .takes = "`read_committed`, `read_uncommitted`"},
    ResourceRow{"share.partition.max.record.locks",
                ConfigType::int32,
                "2000",
                "The maximum number of records that a share group may have in flight per partition.",
                {1, 10000},
                {100, 4000},
                broker_value<&KafkaSettings::share_max_record_locks>},
    ResourceRow{"share.record.lock.duration.ms",
                ConfigType::int32,
                "30000",
                "How long a record stays locked for the share group member that acquired it.",
                {10, kDayMs},
                {15000, 60000},
                broker_value<&KafkaSettings::share_record_lock_duration_ms>},
    ResourceRow{.name = "share.renew.acknowledge.enable",
                .type = ConfigType::boolean,
                .built_in = "true",
                .text = "Whether a member may renew a record lock.",
                .takes = "`true`, `false`"},
    ResourceRow{"share.session.timeout.ms", ConfigType::int32, "45000",
                "The session timeout of share group members. A member that is silent for this long is removed.",
                kSession, kUsualSession, broker_value<&KafkaSettings::group_share_session_timeout_ms>},
    ResourceRow{"streams.assignment.interval.ms", ConfigType::int32, "1000", kOfAssignments, kAnyCount, {0, 15000}},
    ResourceRow{"streams.heartbeat.interval.ms", ConfigType::int32, "5000",
                "The heartbeat interval of Streams group members.", kHeartbeat, kUsualHeartbeat,
                broker_value<&KafkaSettings::group_consumer_heartbeat_interval_ms>},
    ResourceRow{"streams.initial.rebalance.delay.ms", ConfigType::int32, "3000", kOfAssignments, kAnyCount, kAnyCount},
    ResourceRow{"streams.num.standby.replicas",
                ConfigType::int32,
                "0",
                "The number of standby replicas of each task's state.",
                {0, 10},
                {0, 2}},
    ResourceRow{"streams.session.timeout.ms", ConfigType::int32, "45000",
                "The session timeout of Streams group members. A member that is silent for this long is removed.",
                kSession, kUsualSession, broker_value<&KafkaSettings::group_consumer_session_timeout_ms>},
};

constexpr std::array client_metrics_rows{
    ResourceRow{"interval.ms",
                ConfigType::int32,
                "300000",
                "How often clients send their metrics.",
                {100, kHourMs},
                {100, kHourMs}},
    ResourceRow{.name = "match",
                .type = ConfigType::list,
                .built_in = "",
                .text = "Selects the clients. A client must match all patterns.",
                .takes = "`WHAT=PATTERN`, where WHAT is `client_id`, `client_instance_id`, `client_software_name`, "
                         "`client_software_version`, `client_source_address` or `client_source_port`"},
    ResourceRow{.name = "metrics",
                .type = ConfigType::list,
                .built_in = "",
                .text = "The metrics that the clients send.",
                .takes = "prefixes of metric names, or `*` for all"},
};

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return lower;
}

std::optional<ShareOffsetReset> parse_offset_reset(std::string_view text) {
  constexpr std::string_view by_duration = "by_duration:";
  if (text == "latest") return ShareOffsetReset{};
  if (text == "earliest") return ShareOffsetReset{ShareOffsetReset::To::earliest};
  const auto back_ms =
      text.starts_with(by_duration) ? parse_iso_duration_ms(text.substr(by_duration.size())) : std::nullopt;
  return back_ms ? std::optional(ShareOffsetReset{ShareOffsetReset::To::by_duration, *back_ms}) : std::nullopt;
}

std::string range_text(const ResourceRow::Range& range) {
  return std::to_string(range.lowest) + " to " + std::to_string(range.highest);
}

std::optional<std::string> normalized_value(const ResourceRow& row, std::string_view text) {
  if (row.type == ConfigType::list) return join_config_list(split_config_list(text));
  if (row.type == ConfigType::int32) {
    const auto value = parse_integer(text);
    if (!value || *value < row.possible.lowest || *value > row.possible.highest) return std::nullopt;
    return std::to_string(*value);
  }
  const std::string value = row.type == ConfigType::boolean ? in_lower_case(text) : std::string(text);
  const bool is_good = row.type == ConfigType::boolean       ? value == "true" || value == "false"
                       : row.name == "share.isolation.level" ? value == "read_committed" || value == "read_uncommitted"
                                                             : parse_offset_reset(value).has_value();
  return is_good ? std::optional(value) : std::nullopt;
}

}  // namespace

std::string ResourceConfigInfo::default_text(const KafkaSettings& broker) const {
  return of_broker ? std::to_string(of_broker(broker)) : std::string(built_in);
}

ResourceConfigInfo::Range ResourceConfigInfo::allowed(const KafkaSettings& broker) const {
  if (!broker.group_settings_bounded) return possible;
  if (!of_broker) return usual;
  return {std::min(usual.lowest, of_broker(broker)), std::max(usual.highest, of_broker(broker))};
}

std::span<const ResourceConfigInfo> resource_config_table(ResourceKind kind) {
  if (kind == ResourceKind::group) return group_rows;
  if (kind == ResourceKind::client_metrics) return client_metrics_rows;
  return {};
}

const ResourceConfigInfo* find_resource_config(ResourceKind kind, std::string_view name) {
  const auto table = resource_config_table(kind);
  const auto found = std::ranges::find(table, name, &ResourceConfigInfo::name);
  return found == table.end() ? nullptr : &*found;
}

Result<std::string, std::string> normalize_resource_config(ResourceKind kind, std::string_view name,
                                                           std::string_view text) {
  const ResourceConfigInfo* row = find_resource_config(kind, name);
  if (!row) return Unexpected{"there is no setting " + std::string(name.substr(0, 100))};
  if (text.size() > kMostResourceValueBytes) return Unexpected{"the value of " + std::string(name) + " is too long"};
  if (auto value = normalized_value(*row, without_blanks_around(text))) return *std::move(value);
  return Unexpected{std::string(name) + " takes " +
                    (row->type == ConfigType::int32 ? range_text(row->possible) : std::string(row->takes))};
}

std::string group_config_conflict(const ResourceConfig& config, const ResourceConfig& changed,
                                  const KafkaSettings& broker) {
  const auto number = [&](const std::string& name) {
    const auto set = config.find(name);
    return parse_integer(set != config.end() ? set->second
                                             : find_resource_config(ResourceKind::group, name)->default_text(broker))
        .value_or(0);
  };
  for (const ResourceRow& row : group_rows) {
    if (row.type != ConfigType::int32 || !changed.contains(row.name)) continue;
    const std::string name(row.name);
    if (const auto range = row.allowed(broker); number(name) < range.lowest || number(name) > range.highest)
      return name + " takes " + range_text(range) + " (kafka.group_settings_bounded)";
  }
  for (const std::string protocol : {"consumer", "share", "streams"}) {
    const std::string session = protocol + ".session.timeout.ms", heartbeat = protocol + ".heartbeat.interval.ms";
    if ((config.contains(session) || config.contains(heartbeat)) && number(session) <= number(heartbeat))
      return session + " has to be longer than " + heartbeat;
  }
  return {};
}

std::optional<std::int64_t> parse_iso_duration_ms(std::string_view given) {
  const std::string lower = in_lower_case(given);
  std::string_view text = lower;
  if (!text.starts_with('p') || text.size() == 1 || text.ends_with('t')) return std::nullopt;
  text.remove_prefix(1);
  std::int64_t total_ms = 0;
  // Takes "12h" off the front if it is there.
  const auto take = [&](char unit, std::int64_t unit_ms) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    std::size_t end = digits;
    std::string thousandths;
    if (unit == 's' && end < text.size() && (text[end] == '.' || text[end] == ',')) {
      end = std::min(text.find_first_not_of("0123456789", digits + 1), text.size());
      thousandths = text.substr(digits + 1, end - digits - 1);
    }
    constexpr std::size_t most_digits = 10;  // of days too they fit
    if (digits == 0 || digits > most_digits || end == text.size() || text[end] != unit) return;
    thousandths.resize(3, '0');
    total_ms += *parse_integer(text.substr(0, digits)) * unit_ms + *parse_integer(thousandths);
    text.remove_prefix(end + 1);
  };
  take('d', kDayMs);
  if (text.starts_with('t')) {
    text.remove_prefix(1);
    take('h', kHourMs);
    take('m', 60'000);
    take('s', 1000);
  }
  return text.empty() ? std::optional(total_ms) : std::nullopt;
}

GroupSettings parse_group_settings(const ResourceConfig& config) {
  GroupSettings settings;
  for (const auto& [name, text] : config) {
    const std::int32_t number = static_cast<std::int32_t>(parse_integer(text).value_or(0));
    if (name == "consumer.heartbeat.interval.ms") settings.consumer_heartbeat_interval_ms = number;
    if (name == "consumer.session.timeout.ms") settings.consumer_session_timeout_ms = number;
    if (name == "streams.heartbeat.interval.ms") settings.streams_heartbeat_interval_ms = number;
    if (name == "streams.num.standby.replicas") settings.streams_standby_replicas = number;
    if (name == "streams.session.timeout.ms") settings.streams_session_timeout_ms = number;
    if (name == "share.auto.offset.reset") settings.share_auto_offset_reset = parse_offset_reset(text);
    if (name == "share.delivery.count.limit") settings.share_delivery_count_limit = number;
    if (name == "share.heartbeat.interval.ms") settings.share_heartbeat_interval_ms = number;
    if (name == "share.isolation.level") settings.share_read_committed = text == "read_committed";
    if (name == "share.partition.max.record.locks") settings.share_max_record_locks = number;
    if (name == "share.record.lock.duration.ms") settings.share_record_lock_duration_ms = number;
    if (name == "share.renew.acknowledge.enable") settings.share_renew_acknowledge_enable = text == "true";
    if (name == "share.session.timeout.ms") settings.share_session_timeout_ms = number;
  }
  return settings;
}

}  // namespace braid
