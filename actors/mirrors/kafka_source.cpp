// Braid, Apache-2.0.
//
// A source that is reached by Kafka's protocol.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "actors/mirrors/kafka_connection.hpp"
#include "actors/mirrors/source.hpp"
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
      : definition_(definition), is_ending_(is_ending), login_(definition, is_ending) {}

  Topics topics(const NamePattern& pattern) override {
    const kafka::MetadataResponse metadata = ask_for_metadata();
    addresses_.clear();
    known_.clear();
    for (const auto& broker : metadata.brokers)
      addresses_[broker.node_id] = {broker.host.str(), static_cast<std::uint16_t>(broker.port)};
    Topics topics;
    for (const auto& topic : metadata.topics) {
      const std::string name = topic.name.value_or("").str();
      if (topic.is_internal || topic.partitions.empty() || !pattern.matches(name)) continue;
      topics[name] = {text_of_id(topic.topic_id), static_cast<std::int32_t>(topic.partitions.size())};
      Known& known = known_[name];
      known.id = topic.topic_id;
      for (const auto& each : topic.partitions)
        known.leaders[each.partition_index] = {each.leader_id, each.leader_epoch};
    }
    for (auto first = topics.begin(); first != topics.end();) first = read_configs(topics, first);
    return topics;
  }

  std::vector<Fetched> fetch(std::span<const Position> positions) override {
    std::vector<Fetched> answers(positions.size());
    std::map<std::int32_t, std::vector<std::size_t>> by_leader;
    for (std::size_t i = 0; i < positions.size(); ++i) by_leader[leader_of(positions[i]).node].push_back(i);
    for (const auto& [leader, places] : by_leader) try {
        fetch_from(connection_to(leader), positions, places, answers);
      } catch (const Failure& failure) {
        connections_.erase(leader);
        for (const std::size_t place : places) answers[place] = {failure.what()};
      }
    return answers;
  }

  std::map<std::string, GroupOffsets> groups(const NamePattern& pattern) override {
    std::map<std::string, GroupOffsets> groups;
    // Each broker lists the groups that it coordinates.
    for (const auto& [node, address] : addresses_) try {
        const auto listed = connection_to(node).ask<kafka::ListGroupsResponse>(kafka::ListGroupsRequest{}, 3);
        expect_success(listed.error_code, "the list of groups");
        for (const auto& group : listed.groups)
          if (group.protocol_type.view() != "share" && pattern.matches(group.group_id.view()))
            groups[group.group_id.str()] = offsets_of_group(connection_to(node), group.group_id);
      } catch (const Failure&) {
        connections_.erase(node);
        throw;
      }
    return groups;
  }

  std::vector<Json> acls() override {
    const kafka::DescribeAclsRequest all{kAny, std::nullopt, kAny, std::nullopt, std::nullopt, kAny, kAny};
    const auto answer = bootstrap().ask<kafka::DescribeAclsResponse>(all, 2);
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
  struct Leader {
    std::int32_t node = -1, epoch = -1;
  };
  struct Known {
    TopicId id;
    std::map<std::int32_t, Leader> leaders;
  };

  KafkaConnection& bootstrap() {
    if (bootstrap_) return *bootstrap_;
    const std::vector<std::string> servers =
        split_config_list(definition_.from.substr(definition_.from.find("://") + 3));
    for (std::size_t i = 0;; ++i) try {
        return bootstrap_.emplace(definition_, login_, parse_host_port(servers[i]).value(), is_ending_);
      } catch (const Failure&) {
        if (i + 1 == servers.size()) throw;
      }
  }

  /// A broker closes a connection that has been idle, so one failure says nothing.
  kafka::MetadataResponse ask_for_metadata() {
    const kafka::MetadataRequest all{std::nullopt, false};
    if (bootstrap_) try {
        bootstrap_->renew_login();
        return bootstrap_->ask<kafka::MetadataResponse>(all, 10);
      } catch (const Failure&) {
        bootstrap_.reset();
      }
    return bootstrap().ask<kafka::MetadataResponse>(all, 10);
  }

  KafkaConnection& connection_to(std::int32_t node) {
    if (!addresses_.contains(node)) throw Failure("a partition has no leader at the source");
    KafkaConnection& connection =
        connections_.try_emplace(node, definition_, login_, addresses_.at(node), is_ending_).first->second;
    connection.renew_login();
    return connection;
  }

  Leader leader_of(const Position& position) { return known_[position.topic].leaders[position.partition]; }

  /// Reads the settings of some topics, and returns the next one.
  Topics::iterator read_configs(Topics& topics, Topics::iterator next) {
    kafka::DescribeConfigsRequest request;
    for (; next != topics.end() && request.resources.size() < kConfigsAtOnce; ++next)
      request.resources.push_back({kTopicResource, next->first, std::nullopt});
    for (const auto& result : bootstrap().ask<kafka::DescribeConfigsResponse>(request, 4).results) {
      const auto topic = topics.find(result.resource_name.str());
      expect_success(result.error_code, "the settings of the topic '" + result.resource_name.str() + "'");
      for (const auto& config : result.configs)
        if (topic != topics.end() && config.value &&
            (config.config_source == kSetOnTopic || always_follows(config.name.view())))
          topic->second.config[config.name.str()] = config.value->str();
    }
    return next;
  }

  void fetch_from(KafkaConnection& connection, std::span<const Position> positions,
                  const std::vector<std::size_t>& places, std::vector<Fetched>& answers) {
    kafka::FetchRequest request;
    request.max_bytes = kFetchBytes;
    std::map<std::pair<TopicId, std::int32_t>, std::size_t> asked;
    for (const std::size_t place : places) {
      const Position& position = positions[place];
      const TopicId id = known_[position.topic].id;
      if (request.topics.empty() || request.topics.back().topic_id != id) request.topics.push_back({{}, id, {}});
      request.topics.back().partitions.push_back(
          {position.partition, leader_of(position).epoch, position.offset, -1, -1, kPartitionFetchBytes});
      asked[{id, position.partition}] = place;
    }
    const auto response = connection.ask<kafka::FetchResponse>(request, kFetchVersion);
    expect_success(response.error_code, "the fetch");
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partitions)
        if (const auto found = asked.find({topic.topic_id, partition.partition_index}); found != asked.end())
          answers[found->second] = answer_of(connection, positions[found->second], partition);
  }

  Fetched answer_of(KafkaConnection& connection, const Position& position,
                    const kafka::FetchResponse::Partition& partition) {
    constexpr std::int64_t kLatest = -1, kEarliest = -2;
    const std::int32_t epoch = leader_of(position).epoch;
    if (partition.error_code == ErrorCode::offset_out_of_range)
      return {"", epoch, find_offset(connection, position, kEarliest), find_offset(connection, position, kLatest)};
    if (partition.error_code != ErrorCode::none)
      return {"the source answers " + std::string(kafka::to_string(partition.error_code))};
    Fetched fetched{"", epoch, partition.log_start_offset, partition.high_watermark};
    // A decoded response has its records in one slice.
    if (partition.records) partition.records->for_each([&fetched](const Bytes& slice) { fetched.batches = slice; });
    return fetched;
  }

  std::int64_t find_offset(KafkaConnection& connection, const Position& position, std::int64_t which) {
    const kafka::ListOffsetsRequest request{
        -1, 0, {{position.topic, {{position.partition, leader_of(position).epoch, which}}}}};
    const auto response = connection.ask<kafka::ListOffsetsResponse>(request, 6);
    if (response.topics.empty() || response.topics[0].partitions.empty())
      throw Failure("the source has left out an offset");
    expect_success(response.topics[0].partitions[0].error_code, "the bounds of a partition");
    return response.topics[0].partitions[0].offset;
  }

  static GroupOffsets offsets_of_group(KafkaConnection& connection, const kafka::Text& group) {
    const auto response =
        connection.ask<kafka::OffsetFetchResponse>(kafka::OffsetFetchRequest{group, std::nullopt, {}, true}, 7);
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

  const Definition& definition_;
  const std::atomic<bool>& is_ending_;
  KafkaLogin login_;
  std::optional<KafkaConnection> bootstrap_;
  std::map<std::int32_t, HostPort> addresses_;
  std::map<std::int32_t, KafkaConnection> connections_;
  std::map<std::string, Known> known_;
};

}  // namespace

std::unique_ptr<Source> open_kafka_source(const Definition& definition, const std::atomic<bool>& is_ending) {
  return std::make_unique<KafkaSource>(definition, is_ending);
}

}  // namespace braid::mirrors
