// Braid, Apache-2.0.
//
// A version, then the fields in the order of the struct: numbers as varints, a count or a flag before what may be many
// or missing, partitions by their distance from the one before.
#include "actors/groups/consumer_member.hpp"

#include "actors/groups/partition_set.hpp"
#include "model/byte_io.hpp"

namespace braid {

namespace {

constexpr std::uint8_t kConsumerVersion = 1;
/// Beyond any topic's partitions: a group has a table by their numbers.
constexpr std::uint64_t kMostPartitionIndex = 1u << 24;

void put_optional(ByteWriter& out, const std::optional<std::string>& text) {
  out.u8(text.has_value());
  if (text) out.sized(*text);
}
std::optional<std::string> take_optional(ByteReader& in) {
  return in.u8() != 0 ? std::optional<std::string>(in.take_sized()) : std::nullopt;
}

void put_partitions(ByteWriter& out, const PartitionSet& set) {
  out.varint(set.size());
  for (const auto& [topic, partitions] : set) {
    out.raw(topic.bytes.data(), topic.bytes.size());
    out.varint(partitions.size() - 1);
    std::int32_t next = 0;
    for (const std::int32_t partition : partitions)
      out.varint(static_cast<std::uint64_t>(partition - std::exchange(next, partition + 1)));
  }
}
PartitionSetRef take_partitions(ByteReader& in) {
  PartitionSet set;
  for (std::uint32_t topics = in.varint32(); topics > 0 && !in.failed(); --topics) {
    TopicId topic;
    for (std::uint8_t& byte : topic.bytes) byte = in.u8();
    std::vector<std::int32_t> partitions;
    std::uint64_t next = 0;
    for (std::uint64_t left = std::uint64_t{in.varint32()} + 1; left > 0 && !in.failed(); --left, ++next) {
      next += in.varint32();
      if (next > kMostPartitionIndex) in.fail();
      partitions.push_back(static_cast<std::int32_t>(next));
    }
    set.insert_or_assign(set.end(), topic, std::move(partitions));
  }
  return share(std::move(set));
}

void put_subscription(ByteWriter& to, const ConsumerSubscription& subscription) {
  ByteWriter out;
  out.sized(subscription.tenant);
  out.varint(subscription.names->size());
  for (const std::string& name : *subscription.names) out.sized(name);
  put_optional(out, subscription.pattern ? std::optional(subscription.pattern->text()) : std::nullopt);
  if (subscription.process != 0) {
    out.u64(subscription.process);
    out.sized(subscription.about.view());
  }
  to.sized(out.view());
}
/// Null when it is damaged.
std::shared_ptr<const ConsumerSubscription> decode_subscription(std::string_view bytes) {
  ByteReader in(Bytes::literal(bytes));
  ConsumerSubscription subscription;
  subscription.tenant = in.take_sized();
  std::set<std::string> names;
  for (std::uint32_t left = in.varint32(); left > 0 && !in.failed(); --left)
    names.emplace_hint(names.end(), in.take_sized());
  subscription.names = std::make_shared<const std::set<std::string>>(std::move(names));
  if (const auto text = take_optional(in)) {
    const auto pattern = NamePattern::compile(*text);
    if (pattern) subscription.pattern = *pattern;
    if (!pattern) in.fail();
  }
  if (in.remaining() > 0) {
    subscription.process = in.u64();
    subscription.about = Bytes::copy(in.take_sized());
  }
  return in.failed() ? nullptr : std::make_shared<const ConsumerSubscription>(std::move(subscription));
}

}  // namespace

Bytes encode_consumer(const ConsumerMember& member) {
  ByteWriter out;
  out.u8(kConsumerVersion);
  put_optional(out, member.instance);
  put_optional(out, member.rack);
  out.sized(member.client_id);
  out.sized(member.client_host);
  out.u8(member.assignor ? static_cast<std::uint8_t>(*member.assignor) + 1 : 0);
  out.zigzag64(member.rebalance_timeout_ms);
  out.varint(member.classic ? member.classic->protocols.size() : 0);
  if (member.classic) {
    out.zigzag64(member.classic->session_timeout_ms);
    for (const GroupProtocol& protocol : member.classic->protocols) {
      out.sized(protocol.name);
      out.sized(protocol.metadata.view());
    }
  }
  put_subscription(out, *member.subscription);
  out.zigzag32(member.epoch);
  out.zigzag32(member.previous_epoch);
  out.zigzag32(member.owns_since);
  put_partitions(out, *member.assigned);
  put_partitions(out, *member.revoking);
  return out.finish();
}

std::optional<ConsumerMember> decode_consumer(const Bytes& record, KnownSubscriptions& known) {
  ByteReader in(record);
  if (in.u8() != kConsumerVersion) return std::nullopt;
  ConsumerMember member;
  member.instance = take_optional(in);
  member.rack = take_optional(in);
  member.client_id = in.take_sized();
  member.client_host = in.take_sized();
  const std::uint8_t assignor = in.u8();
  if (assignor > std::size(kAssignorNames)) return std::nullopt;
  if (assignor != 0) member.assignor = static_cast<Assignor>(assignor - 1);
  member.rebalance_timeout_ms = in.zigzag32();
  if (std::uint32_t left = in.varint32(); left > 0) {
    member.classic = ConsumerMember::Classic{in.zigzag32(), {}};
    for (; left > 0 && !in.failed(); --left)
      member.classic->protocols.push_back({std::string(in.take_sized()), Bytes::copy(in.take_sized())});
  }
  const auto [subscription, is_new] = known.try_emplace(in.take_sized());
  if (is_new) subscription->second = decode_subscription(subscription->first);
  member.subscription = subscription->second;
  member.epoch = in.zigzag32();
  member.previous_epoch = in.zigzag32();
  member.owns_since = in.zigzag32();
  member.assigned = take_partitions(in);
  member.revoking = take_partitions(in);
  if (in.failed() || in.remaining() != 0 || !member.subscription) return std::nullopt;
  return member;
}

}  // namespace braid
