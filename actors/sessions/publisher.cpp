// Braid, Apache-2.0.
#include "actors/sessions/publisher.hpp"

#include <tuple>
#include <utility>

#include "model/murmur2.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
/// A batch beyond this is sent on before more is added, so that no single batch holds up a loop.
constexpr std::size_t kGoodBatchBytes = 1u << 20;
}  // namespace

const Publisher::Way& Publisher::way_of(std::string_view name) {
  if (way_is_known_ && way_.name == name) return way_;
  if (!way_is_known_) is_in_cluster_ = services_.routes_across_nodes();
  way_is_known_ = true;
  way_.name = name;
  way_.topic = services_.routes.topic_for(name, services_.directory);
  way_.key_from = 0;

  if (way_.topic) {
    if (!tenant_.empty() && name_within(tenant_, name) && name_within(tenant_, way_.topic->name))
      way_.key_from = tenant_.size() + 1;
    const auto index =
        partition_for_key(name.substr(way_.key_from), static_cast<std::int32_t>(way_.topic->partitions.size()));
    way_.partition = way_.topic->partition(PartitionIndex{index})->id;
  } else {
    way_.partition = PartitionId{};
    way_.loops = services_.interest.loops(first_level(name));
  }
  return way_;
}

void Publisher::add(std::string_view topic, const Publish& publish, Acknowledger& acknowledger, Receipt receipt,
                    Timestamp now, const PublishOnce& once) {
  auto flags = static_cast<std::uint8_t>(static_cast<unsigned>(publish.qos) |
                                         (publish.retain ? PublishFlags::retain : std::uint8_t{0}));
  acknowledger.expect(receipt);

  const Way& way = way_of(topic);
  if (is_in_cluster_ && publish.qos == QoS::at_most_once && receipt == Acknowledger::none &&
      (way.topic || publish.retain) && services_.cluster_interest.is_cut_off()) [[unlikely]]
    return add_while_cut_off(topic, publish, now);
  if (!way.topic) {
    if (way.loops.empty() && !publish.retain && !is_in_cluster_)
      return acknowledger.finish(receipt, ReasonCode::no_matching_subscribers);
    live_loops_ |= way.loops;
  } else if (publish.qos == QoS::at_most_once && services_.has_no_room_for_publishers()) {
    ++services_.metrics.mqtt_dropped;
    return acknowledger.finish(receipt, ReasonCode::success);  // a will has one
  }
  std::string_view key = topic;
  if (way.key_from != 0) {
    key.remove_prefix(way.key_from);
    flags |= PublishFlags::key_within_tenant;
  }
  if (put(group_for(way.topic, way.partition), now, key, publish, flags, receipt, once)) {
    if (publish.retain) acknowledger.expect(receipt);
    return;
  }
  if (!way.topic) return acknowledger.finish(receipt, ReasonCode::quota_exceeded);
  BRAID_LOG_LIMITED(warning, "mqtt", {{"topic", topic}},
                    "a message of {} bytes is refused: the limit of topic '{}' is {}", publish.payload.size(),
                    way.topic->name, way.topic->settings.max_message_bytes);
  ++services_.metrics.mqtt_dropped;
  acknowledger.finish(receipt, ReasonCode::packet_too_large);
}

void Publisher::add_while_cut_off(std::string_view topic, const Publish& publish, Timestamp now) {
  Publish live = publish;
  live.retain = false;
  put(group_for(nullptr, PartitionId{}), now, topic, live, 0, Acknowledger::none, {});
}

Publisher::Group& Publisher::group_for(const TopicRef& topic, PartitionId partition) {
  for (auto& group : groups_)
    if (group.partition == partition && (group.topic == nullptr) == (topic == nullptr)) return group;
  const std::size_t max_bytes =
      topic ? static_cast<std::size_t>(topic->settings.max_message_bytes) : BatchBuilder::kMaxBatchBytes;
  return groups_.emplace_back(topic, partition, max_bytes);
}

bool Publisher::put(Group& group, Timestamp now, std::string_view topic, const Publish& publish, std::uint8_t flags,
                    Receipt receipt, const PublishOnce& once) {
  const HeaderView mark = bridge_ && group.topic ? HeaderView{header::bridge, *bridge_} : HeaderView{};
  // One that may be there already is judged alone.
  if (!group.builder.empty() && (once.again || group.builder.bytes() > portion(kGoodBatchBytes, 128)))
    full_.push_back(seal(group));
  if (!encoder_.add(group.builder, now, topic, publish.payload, publish.properties, mark)) {
    if (group.builder.empty()) return false;
    full_.push_back(seal(group));
    if (!encoder_.add(group.builder, now, topic, publish.payload, publish.properties, mark)) return false;
  }
  group.flags.push_back(static_cast<char>(flags));
  if (once.name != 0) {
    group.names.resize(group.flags.size());
    group.names.back() = once.name;
  }
  // A read that brings a second message mostly brings many.
  if (group.receipts.size() == 1) group.receipts.reserve(32);
  if (receipt != Acknowledger::none) group.receipts.push_back(receipt);
  if (publish.retain) {
    group.retains = true;
    if (receipt != Acknowledger::none) group.retained.push_back(receipt);
  }
  if (once.again) {
    full_.push_back(seal(group));
    full_.back().once.again = true;
  }
  return true;
}

Publisher::Sealed Publisher::seal(Group& group) {
  Sealed sealed;
  sealed.topic = group.topic;
  sealed.partition = group.partition;
  std::tie(sealed.batch, sealed.flags) = group.builder.finish_with(group.flags, {.epoch = kEpochOfMqtt});
  if (!group.names.empty())
    sealed.once.names =
        Bytes::copy({reinterpret_cast<const char*>(group.names.data()), group.names.size() * sizeof(std::uint64_t)});
  group.names.clear();
  sealed.receipts = std::exchange(group.receipts, {});
  sealed.retains = std::exchange(group.retains, false);
  sealed.retained = std::exchange(group.retained, {});
  group.flags.clear();
  return sealed;
}

}  // namespace braid::mqtt
