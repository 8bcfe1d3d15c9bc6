// Braid, Apache-2.0.
#include "actors/rocketmq_state/extension.hpp"

#include "actors/extensions/broker_verbs.hpp"
#include "actors/rocketmq_state/half_messages.hpp"
#include "actors/rocketmq_state/lock_table.hpp"

namespace braid::rocketmq {
namespace {

class StateShard {
 public:
  explicit StateShard(ext::Shard& shard)
      : commits_(shard),
        groups_(shard, commits_, BrokerVerbs::instance_of(shard).services),
        locks_(shard, commits_),
        half_messages_(shard, commits_, groups_, BrokerVerbs::instance_of(shard).services) {
    shard.on_request([this](const ext::Request& request, const Respond& respond) { answer(request, respond); });
  }

 private:
  void answer(const ext::Request& request, const Respond& respond) {
    if (request.method != kStateMethod) return respond({404, "this extension has no HTTP API\n"});
    auto decoded = decode_request(request.body);
    if (!decoded) return respond({400, "the node that has the group does not know this request; upgrade it"});
    const auto take = [&](auto& it) {
      auto& part = part_for(it);
      part.take(request.path, std::move(it), respond);
    };
    std::visit(take, *decoded);
  }

  LockTable& part_for(const Lock&) { return locks_; }
  HalfMessages& part_for(const Prepare&) { return half_messages_; }
  HalfMessages& part_for(const EndTransaction&) { return half_messages_; }
  GroupTable& part_for(const auto&) { return groups_; }

  SharedCommits commits_;
  GroupTable groups_;
  LockTable locks_;
  HalfMessages half_messages_;
};

void define_state(ext::Definition& it) {
  it.describe("The groups, queue locks and transactional messages of RocketMQ clients.");
  const std::int64_t shards =
      it.integer("shards", 4, 1, 256, "How many shards share the groups. It is fixed at the first use.");
  it.go_on_when_slow();
  it.at_each_shard(static_cast<std::size_t>(shards), [](ext::Shard& shard) { shard.keep<StateShard>(shard); });
}

}  // namespace

void compile_in_state_extension() {
  static constexpr ext::Entry entry{.name = kStateExtension, .define = define_state};
  braid_compile_in(&entry);
}

}  // namespace braid::rocketmq
