// Braid, Apache-2.0.
//
// What sessions ask the shards that hold RocketMQ's groups, locks and transactional messages (actors/rocketmq_state/).
// These messages cross between nodes of neighbouring releases, and some are stored. So their members never change: add
// a request instead.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "model/field_coding.hpp"

namespace braid::rocketmq {

inline constexpr const char* kStateExtension = "rocketmq_state";
/// No HTTP request has this method, so /ext/ cannot reach the shards.
inline constexpr const char* kStateMethod = "ROCKETMQ";
/// A watch is answered within the first time. A member that has not watched for the second time is removed.
inline constexpr std::int64_t kWatchMs = 4000, kMemberTimeoutMs = 10'000;

struct Subscription {
  std::string topic, type, expression;
  std::int64_t version = 0;
  static auto fields(auto& it) { return std::tie(it.topic, it.type, it.expression, it.version); }
  friend bool operator==(const Subscription&, const Subscription&) = default;
};

/// One client in one group, as its heartbeat describes it.
struct Member {
  std::string client_id = {}, address = {}, language = {};
  std::int32_t version = 0;
  bool is_pushed = false, is_broadcasting = false;
  std::string starts_from = {};
  std::vector<Subscription> subscriptions = {};
  static auto fields(auto& it) {
    return std::tie(it.client_id, it.address, it.language, it.version, it.is_pushed, it.is_broadcasting, it.starts_from,
                    it.subscriptions);
  }
};

struct GroupConfig {
  bool may_consume = true, may_broadcast = true;
  std::int32_t max_retries = 16;
  static auto fields(auto& it) { return std::tie(it.may_consume, it.may_broadcast, it.max_retries); }
};

struct Queue {
  std::string topic;  ///< It is the name that clients use.
  std::int32_t id = 0;
  static auto fields(auto& it) { return std::tie(it.topic, it.id); }
  friend bool operator==(const Queue&, const Queue&) = default;
  friend bool operator<(const Queue& left, const Queue& right) { return fields(left) < fields(right); }
};

struct QueueOffset {
  Queue queue;
  std::int64_t offset = 0;
  static auto fields(auto& it) { return std::tie(it.queue, it.offset); }
};

/// A batch for one partition.
struct BatchPart {
  TopicId topic;
  std::int32_t partition = 0;
  Bytes batch;
  static auto fields(auto& it) { return std::tie(it.topic, it.partition, it.batch); }
};

/// A transactional message whose outcome is not known. Hooks may have turned it into several parts.
struct HalfMessage {
  Queue queue;
  std::vector<BatchPart> parts;
  std::int64_t check_at_ms = 0;
  static auto fields(auto& it) { return std::tie(it.queue, it.parts, it.check_at_ms); }
};

struct TransactionCheck {
  std::int64_t id = 0;
  Queue queue;
  Bytes batch;
  static auto fields(auto& it) { return std::tie(it.id, it.queue, it.batch); }
};

struct Done {
  static auto fields(auto&) { return std::tie(); }
};

struct News {
  bool is_member = true, have_members_changed = false;
  GroupConfig config = {};
  std::vector<QueueOffset> resets = {};
  std::vector<TransactionCheck> checks = {};
  static auto fields(auto& it) {
    return std::tie(it.is_member, it.have_members_changed, it.config, it.resets, it.checks);
  }
};

struct GroupView {
  std::string name = {};
  bool is_configured = false;
  GroupConfig config = {};
  std::vector<Member> members = {};
  std::vector<Subscription> subscriptions = {};  ///< It has the newest for each topic; the members have none.
  static auto fields(auto& it) { return std::tie(it.name, it.is_configured, it.config, it.members, it.subscriptions); }
};

/// Adds or updates a member. The session chooses `token` at random.
struct Join {
  using Reply = GroupConfig;
  std::int64_t token = 0;
  Member member;
  static auto fields(auto& it) { return std::tie(it.token, it.member); }
};

/// Keeps a member in its group, and waits for news.
struct Watch {
  using Reply = News;
  std::int64_t token = 0;
  static auto fields(auto& it) { return std::tie(it.token); }
};

struct Leave {
  using Reply = Done;
  std::int64_t token = 0;
  static auto fields(auto& it) { return std::tie(it.token); }
};

struct Describe {
  using Reply = GroupView;
  static auto fields(auto&) { return std::tie(); }
};

/// Lists the shard's consumer groups whose whole names begin with the request's group, without their members.
struct List {
  using Reply = std::vector<GroupView>;
  static auto fields(auto&) { return std::tie(); }
};

struct Configure {
  using Reply = Done;
  bool is_deleted = false;
  GroupConfig config = {};
  static auto fields(auto& it) { return std::tie(it.is_deleted, it.config); }
};

/// Tells the members that an operator has moved these offsets.
struct AnnounceResets {
  using Reply = Done;
  std::vector<QueueOffset> resets;
  static auto fields(auto& it) { return std::tie(it.resets); }
};

/// The reply has the queues that the client holds now.
struct Lock {
  using Reply = std::vector<Queue>;
  bool is_release = false;
  std::string client_id;
  std::vector<Queue> queues;
  static auto fields(auto& it) { return std::tie(it.is_release, it.client_id, it.queues); }
};

/// The reply is the message's id.
struct Prepare {
  using Reply = std::int64_t;
  HalfMessage message;
  static auto fields(auto& it) { return std::tie(it.message); }
};

struct EndTransaction {
  using Reply = Done;
  std::int64_t id = 0;
  bool is_committed = false;
  static auto fields(auto& it) { return std::tie(it.id, it.is_committed); }
};

/// A request's index here is its first byte, so new ones go at the end.
using StateRequest =
    std::variant<Join, Watch, Leave, Describe, List, Configure, AnnounceResets, Lock, Prepare, EndTransaction>;

/// A group's key is the path of its requests, and chooses its shard.
inline std::string consumer_group_key(std::string_view whole_name) {
  return std::string("C").append(whole_name);
}
/// Each user has producer groups of its own, so that no other can see or end its transactional messages.
inline std::string producer_group_key(std::string_view user, std::string_view name) {
  return std::string("P").append(user).append(1, '\0').append(name);
}
/// Returns the group's name with its tenant, for either kind of key.
inline std::string_view group_of_key(std::string_view key) {
  return key.substr(key.starts_with('P') ? key.find('\0') + 1 : std::min<std::size_t>(key.size(), 1));
}

template <class Value>
std::string encode_fields(const Value& value) {
  ByteWriter out;
  FieldWriter(out).write(value);
  return std::string(out.view());
}

template <class Value>
std::optional<Value> decode_fields(std::string_view encoded) {
  FieldReader in(Bytes::copy(encoded));
  Value value{};
  in.read(value);
  return in.failed() ? std::nullopt : std::optional(std::move(value));
}

inline std::string encode_request(const StateRequest& request) {
  return static_cast<char>(request.index()) + std::visit([](const auto& it) { return encode_fields(it); }, request);
}

template <std::size_t Index = 0>
std::optional<StateRequest> decode_request(std::string_view encoded) {
  if constexpr (Index == std::variant_size_v<StateRequest>) {
    return std::nullopt;
  } else {
    if (!encoded.starts_with(static_cast<char>(Index))) return decode_request<Index + 1>(encoded);
    return decode_fields<std::variant_alternative_t<Index, StateRequest>>(encoded.substr(1));
  }
}

}  // namespace braid::rocketmq
