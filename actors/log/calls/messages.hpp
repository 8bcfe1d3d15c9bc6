// Braid, Apache-2.0.
//
// What an actor sends to the host of a shard's loop in order to make a call, and what a handler of calls gets.
#pragma once

#include <functional>
#include <optional>

#include "actors/core/shard_epoch.hpp"
#include "cluster/wire/call.hpp"
#include "runtime/spelling.hpp"

namespace braid::calls {

/// The numbers are on the wire.
enum class Kind : std::uint8_t {
  append = 0,
  read = 1,
  await_records = 2,
  find_offset = 3,
  find_epoch_end = 4,
  delete_records = 5,
  describe_log = 6,
  describe_producers = 7,
  measure_logs = 8,
  append_in_transaction = 9,
  share_records = 10,
  end_share_connection = 11,
  commit_in_transaction = 12,
  route_batches = 13,
  publish_committed = 14,
  report_counters = 15,
  channel_frames = 16,
  list_clients = 17,
  find_applied = 18,
  list_amqp_clients = 19,
  measure_node = 20,
  group_request = 21,
  pending_offsets = 22,
  find_retained = 23,
  describe_sessions = 24,
  list_sessions = 25,
  remove_session = 26,
  match_subscribers = 27,
  identify_clients = 28,
  fetch_steps = 29,
  read_usage = 30,
  read_tier_figures = 31,
  count_object_uses = 32,
  tier_request = 33,
  transaction_request = 34,
  ask_extension = 35,
  ask_extension_node = 36,
  forward_admin_request = 37,
  check_console_session = 38,
  backup_request = 39,
  read_stream = 40,
  write_stream = 41,
  read_history = 42,
};
inline constexpr std::size_t kKinds = 43;

/// Calls of these kinds go to the node that their target names, and not to a leader.
inline bool is_for_node(Kind kind) {
  return kind == Kind::route_batches || (kind >= Kind::channel_frames && kind <= Kind::measure_node) ||
         kind == Kind::ask_extension_node || kind == Kind::forward_admin_request ||
         kind == Kind::check_console_session || kind == Kind::backup_request || kind == Kind::read_history ||
         (kind >= Kind::match_subscribers && kind <= Kind::count_object_uses);
}

struct Target {
  ShardId shard;
  std::optional<PartitionId> partition = {};  ///< The call ends with `unknown_partition` when this is deleted.
  /// Only for the kinds that go to a node. The shard then chooses the event loops.
  std::optional<NodeId> node = {};
  /// If it is set, the call is made for a shard service of this epoch. It ends with that, and leaders refuse it then.
  ShardEpochRef sender = {};
};

struct Patience {
  static constexpr std::int64_t kForever = INT64_MAX / 2;
  /// After this time the call ends: with `unknown_outcome` if it changes something, or else with `not_leader`.
  std::int64_t total_ms = kForever;
  /// A call without an answer is resent after this time, and at once to a new leader. With 0 it is sent only once.
  std::int64_t resend_ms = 1000;
  /// The call fails at once if another one with this flag has just waited in vain for the same shard.
  bool fails_fast = false;
  /// Unless it is 0, the call is sent only while this incarnation of the caller holds a lease, and ends with that.
  std::uint64_t incarnation = 0;
};

struct CallShard {
  Target target;
  Kind kind = Kind::append;
  cluster::CallBody body;
  Patience patience;
};
struct ShardAnswered {
  Errc error = Errc::none;
  cluster::CallBody body = {};
  NodeId from{-1};
};

struct Caller {
  NodeId node;
  std::uint64_t sender = 0, id = 0;  ///< As in cluster::Call.
  LeaderEpoch epoch{0};              ///< The call's `sender_epoch`.
  ShardId shard;
  PartitionId partition;
};
using Respond = std::function<void(Errc, cluster::CallBody)>;
/// Returns false if the body is malformed.
using Handler = std::function<bool(const Caller&, const cluster::CallBody&, Respond)>;

}  // namespace braid::calls

BRAID_MESSAGE(braid::calls::CallShard)
BRAID_MESSAGE(braid::calls::ShardAnswered)
