// Braid, Apache-2.0.
//
// The consumer and producer groups that a connection's heartbeats have named. Each group's members are known at one
// shard. The session watches that shard, and passes its news on to the client.
#pragma once

#include <map>

#include "actors/rocketmq/session.hpp"
#include "codecs/rocketmq/filter.hpp"

namespace braid::rocketmq {

Json subscription_json(const Subscription& subscription);
Subscription read_subscription(const Json& json);

class Memberships {
 public:
  explicit Memberships(Session& session) : session_(session), memory_(session.services.budget, true) {}

  void take_heartbeat(const Call& call, const Command& request);
  void unregister(const Call& call, const Command& request);
  /// A producer that has sent a transactional message can be asked about it before its first heartbeat.
  void add_producer(const OpenGroup& group);
  void tick();
  void leave_all();

  /// Returns null unless a heartbeat has brought at least that version of the subscription.
  std::shared_ptr<const Filter> find_filter(const OpenGroup& group, const std::string& topic,
                                            std::int64_t version) const;
  std::optional<Refusal> check_consuming(const OpenGroup& group) const;
  bool starts_from_time(const OpenGroup& group) const;
  std::int32_t max_retries(const OpenGroup& group) const;
  void note_orderly(const OpenGroup& group);
  bool is_orderly(const OpenGroup& group) const;
  void describe(ClientFacts& facts, bool with_details) const;

 private:
  struct Membership {
    OpenGroup group;
    std::int64_t token = 0, heard_ms = 0;
    Member member = {};
    std::vector<std::shared_ptr<const Filter>> filters = {};  ///< There is one for each of the member's subscriptions.
    std::size_t bytes = 0;
    GroupConfig config = {};
    bool is_joined = false, is_orderly = false;
    /// It numbers joins and watches. Only the answer to the last of them continues the watching.
    std::uint64_t request = 0;
    std::int64_t requested_ms = 0;
  };
  using Done = std::function<void(std::optional<Refusal>)>;

  const Membership* find(const OpenGroup& group) const;
  Membership* find(const std::string& key, std::int64_t token);
  void add_consumer(const Json& described, Member member, const Done& done);
  void update(const OpenGroup& group, Member member, const Done& done);
  void join(Membership& membership, const Done& done);
  void watch(Membership& membership);
  void pass_on(const OpenGroup& group, const News& news);
  void leave(const std::string& key);

  Session& session_;
  std::map<std::string, Membership> memberships_;  ///< By the group's key.
  BudgetShare memory_;
};

}  // namespace braid::rocketmq
