// Braid, Apache-2.0.
//
// A source that is reached by Kafka's protocol.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "actors/mirrors/kafka_login.hpp"
#include "actors/mirrors/source.hpp"
#include "clients/kafka_client.hpp"
#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/messages/api_versions.hpp"
#include "codecs/kafka/messages/describe_acls.hpp"
#include "codecs/kafka/messages/describe_configs.hpp"
#include "codecs/kafka/messages/fetch.hpp"
#include "codecs/kafka/messages/list_groups.hpp"
#include "codecs/kafka/messages/list_offsets.hpp"
#include "codecs/kafka/messages/metadata.hpp"
#include "codecs/kafka/messages/offset_fetch.hpp"
#include "config/config_list.hpp"
#include "security/crypto.hpp"
#include "security/rule.hpp"

namespace braid::mirrors {
namespace {

using kafka::ErrorCode;

constexpr std::int8_t kTopicResource = 2, kGroupResource = 3, kSetOnTopic = 1, kAny = 1, kPrefixed = 4, kAllow = 3;
constexpr std::size_t kConfigsAtOnce = 200;
/// The first version that names topics by their id, so that a recreated topic is never read by mistake.
constexpr std::int16_t kFetchVersion = 13;

// NOLINTNEXTLINE(performance-unnecessary-value-param): the socket prescribes this signature.
[[noreturn]] void throw_failure(clients::Trouble, std::string sentence) {
  throw Failure(sentence);
}

void expect_success(ErrorCode code, const std::string& what) {
  if (code != ErrorCode::none) throw Failure(what + ": " + std::string(kafka::to_string(code)));
}

clients::KafkaClient make_client(const Definition& definition, KafkaLogin& login, const std::atomic<bool>& is_ending) {
  std::vector<HostPort> seeds;
  for (const std::string& each : split_config_list(definition.from.substr(definition.from.find("://") + 3)))
    seeds.push_back(parse_host_port(each).value());
  const clients::Endpoint endpoint{.address = {},
                                   .report = throw_failure,
                                   .is_encrypted = definition.from.starts_with("kafkas:"),
                                   .ca = definition.ca,
                                   .certificate = definition.certificate,
                                   .key = definition.key,
                                   .patience_ms = kTimeoutMs,
                                   .most_message_bytes = kMaxAnswerBytes,
                                   .is_ending = &is_ending};
  return {
      endpoint, std::move(seeds), {login.mechanism(), std::bind_front(&KafkaLogin::log_in, &login)}, "braid-mirror"};
}

/// This is the form that Kafka's tools and Braid's admin API show.
std::string text_of_id(const TopicId& id) {
  std::string text = security::to_base64(std::string(id.bytes.begin(), id.bytes.end()));
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text.substr(0, text.find('='));
}

/// These follow even where they are the source's defaults, because Braid's defaults differ.
bool always_follows(std::string_view name) {
  return std::ranges::count(kEffectiveSettings, name) != 0;
}

Json acl_json(const kafka::DescribeAclsResponse::Resource& resource, const kafka::DescribeAclsResponse::Acl& acl) {
  const std::string principal = acl.principal.str(), name = principal.substr(principal.find(':') + 1);
  const std::string subject = principal == "User:*" ? "*" : (principal.starts_with("User:") ? "user:" : "role:") + name;
  return Json::Object{{"effect", acl.permission_type == kAllow ? "allow" : "deny"},
                      {"subject", subject},
                      {"verb", security::to_string(static_cast<security::Verb>(acl.operation))},
                      {"resource", (resource.resource_type == kTopicResource ? "topic:" : "group:") +
                                       resource.resource_name.str() + (resource.pattern_type == kPrefixed ? "*" : "")},
                      {"from", acl.host.str()}};
}

class KafkaSource final : public Source {
 public:
  KafkaSource(const Definition& definition, const std::atomic<bool>& is_ending)
      : login_(definition, is_ending), client_(make_client(definition, login_, is_ending)) {}

  Topics topics(const NamePattern& pattern) override {
    check_version();
    const kafka::MetadataResponse metadata = client_.read_metadata({std::nullopt, false}, 10);
    ids_.clear();
    Topics topics;
    for (const auto& topic : metadata.topics) {
      const std::string name = topic.name.value_or("").str();
      if (topic.is_internal || topic.partitions.empty() || !pattern.matches(name)) continue;
      topics[name] = {text_of_id(topic.topic_id), static_cast<std::int32_t>(topic.partitions.size())};
      ids_[name] = topic.topic_id;
    }
    for (auto first = topics.begin(); first != topics.end();) first = read_configs(topics, first);
    return topics;
  }

  std::vector<Fetched> fetch(std::span<const Position> positions) override {
    std::vector<Fetched> answers(positions.size());
    std::map<std::int32_t, std::vector<std::size_t>> by_leader;
    for (std::size_t i = 0; i < positions.size(); ++i) by_leader[leader_of(positions[i]).node].push_back(i);
    for (const auto& [leader, places] : by_leader) try {
        fetch_from(leader, positions, places, answers);
      } catch (const Failure& failure) {
        for (const std::size_t place : places) answers[place] = {failure.what()};
      }
    return answers;
  }

  std::map<std::string, GroupOffsets> groups(const NamePattern& pattern) override {
    std::map<std::string, GroupOffsets> groups;
    // Each broker lists the groups that it coordinates.
    for (const auto& [node, address] : client_.brokers()) {
      const auto listed = client_.ask<kafka::ListGroupsResponse>(node, kafka::ListGroupsRequest{}, 3);
      expect_success(listed.error_code, "the list of groups");
      for (const auto& group : listed.groups)
        if (group.protocol_type.view() != "share" && pattern.matches(group.group_id.view()))
          groups[group.group_id.str()] = offsets_of_group(node, group.group_id);
    }
    return groups;
  }

  std::vector<Json> acls() override {
    const kafka::DescribeAclsRequest all{kAny, std::nullopt, kAny, std::nullopt, std::nullopt, kAny, kAny};
    const auto answer = client_.ask_any<kafka::DescribeAclsResponse>(all, 2);
    constexpr auto kSecurityDisabled = static_cast<ErrorCode>(54);
    if (answer.error_code != kSecurityDisabled) expect_success(answer.error_code, "the list of ACLs");
    std::vector<Json> acls;
    for (const auto& resource : answer.resources)
      for (const auto& acl : resource.acls)
        if ((resource.resource_type == kTopicResource || resource.resource_type == kGroupResource) &&
            acl.operation >= static_cast<std::int8_t>(security::Verb::all) &&
            acl.operation <= static_cast<std::int8_t>(security::Verb::idempotent_write))
          acls.push_back(acl_json(resource, acl));
    return acls;
  }

 private:
  void check_version() {
    if (has_checked_version_) return;
    const auto versions = client_.ask_any<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest{}, 0);
    has_checked_version_ = std::ranges::any_of(
        versions.api_keys, [](const auto& api) { return api.api_key == 1 && api.max_version >= kFetchVersion; });
    if (!has_checked_version_) throw Failure("the source needs at least Kafka 3.1");
  }

  clients::KafkaClient::Leader leader_of(const Position& position) const {
    return client_.leader_of(position.topic, position.partition);
  }

  /// Reads the settings of some topics, and returns the next one.
  Topics::iterator read_configs(Topics& topics, Topics::iterator next) {
    kafka::DescribeConfigsRequest request;
    for (; next != topics.end() && request.resources.size() < kConfigsAtOnce; ++next)
      request.resources.push_back({kTopicResource, next->first, std::nullopt});
    for (const auto& result : client_.ask_any<kafka::DescribeConfigsResponse>(request, 4).results) {
      const auto topic = topics.find(result.resource_name.str());
      expect_success(result.error_code, "the settings of the topic '" + result.resource_name.str() + "'");
      for (const auto& config : result.configs)
        if (topic != topics.end() && config.value &&
            (config.config_source == kSetOnTopic || always_follows(config.name.view())))
          topic->second.config[config.name.str()] = config.value->str();
    }
    return next;
  }

  void fetch_from(std::int32_t node, std::span<const Position> positions, const std::vector<std::size_t>& places,
                  std::vector<Fetched>& answers) {
    kafka::FetchRequest request;
    request.max_bytes = kFetchBytes;
    std::map<std::pair<TopicId, std::int32_t>, std::size_t> asked;
    for (const std::size_t place : places) {
      const Position& position = positions[place];
      const TopicId id = ids_[position.topic];
      if (request.topics.empty() || request.topics.back().topic_id != id) request.topics.push_back({{}, id, {}});
      request.topics.back().partitions.push_back(
          {position.partition, leader_of(position).epoch, position.offset, -1, -1, kPartitionFetchBytes});
      asked[{id, position.partition}] = place;
    }
    const auto response = client_.ask<kafka::FetchResponse>(node, request, kFetchVersion);
    expect_success(response.error_code, "the fetch");
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partitions)
        if (const auto found = asked.find({topic.topic_id, partition.partition_index}); found != asked.end())
          answers[found->second] = answer_of(node, positions[found->second], partition);
  }

  Fetched answer_of(std::int32_t node, const Position& position, const kafka::FetchResponse::Partition& partition) {
    constexpr std::int64_t kLatest = -1, kEarliest = -2;
    const std::int32_t epoch = leader_of(position).epoch;
    if (partition.error_code == ErrorCode::offset_out_of_range)
      return {"", epoch, find_offset(node, position, kEarliest), find_offset(node, position, kLatest)};
    if (partition.error_code != ErrorCode::none)
      return {"the source answers " + std::string(kafka::to_string(partition.error_code))};
    Fetched fetched{"", epoch, partition.log_start_offset, partition.high_watermark};
    // A decoded response has its records in one slice.
    if (partition.records) partition.records->for_each([&fetched](const Bytes& slice) { fetched.batches = slice; });
    return fetched;
  }

  std::int64_t find_offset(std::int32_t node, const Position& position, std::int64_t which) {
    const kafka::ListOffsetsRequest request{
        -1, 0, {{position.topic, {{position.partition, leader_of(position).epoch, which}}}}};
    const auto response = client_.ask<kafka::ListOffsetsResponse>(node, request, 6);
    if (response.topics.empty() || response.topics[0].partitions.empty())
      throw Failure("the source has left out an offset");
    expect_success(response.topics[0].partitions[0].error_code, "the bounds of a partition");
    return response.topics[0].partitions[0].offset;
  }

  GroupOffsets offsets_of_group(std::int32_t node, const kafka::Text& group) {
    const auto response =
        client_.ask<kafka::OffsetFetchResponse>(node, kafka::OffsetFetchRequest{group, std::nullopt, {}, true}, 7);
    if (response.error_code == ErrorCode::group_authorization_failed ||
        response.error_code == ErrorCode::group_id_not_found)
      return {};
    expect_success(response.error_code, "the offsets of the group '" + group.str() + "'");
    GroupOffsets offsets;
    for (const auto& topic : response.topics)
      for (const auto& each : topic.partitions)
        // An offset that an open transaction is about to change has an error, and is left as -1.
        if (each.error_code != ErrorCode::none || each.committed_offset >= 0)
          offsets[{topic.name.str(), each.partition_index}] = {
              each.error_code == ErrorCode::none ? each.committed_offset : -1, each.metadata.value_or("").str()};
    return offsets;
  }

  KafkaLogin login_;
  clients::KafkaClient client_;
  std::map<std::string, TopicId> ids_;
  bool has_checked_version_ = false;
};

}  // namespace

std::unique_ptr<Source> open_kafka_source(const Definition& definition, const std::atomic<bool>& is_ending) {
  return std::make_unique<KafkaSource>(definition, is_ending);
}

}  // namespace braid::mirrors
