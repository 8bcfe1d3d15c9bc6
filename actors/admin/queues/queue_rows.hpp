// Braid, Apache-2.0.
//
// Queues for lists and figures: their names from the loop's copy of the virtual hosts, their depths from their hosts.
#pragma once

#include <deque>

#include "actors/admin/queues/vhosts.hpp"

namespace braid {

struct QueueRow {
  std::string vhost, name;
  amqp::QueuePlace place;
  Bytes definition = {};
  std::uint64_t ready = 0, unacknowledged = 0, consumers = 0, ready_bytes = 0;
  std::uint64_t arrived = 0;        ///< ever
  std::uint64_t average_bytes = 0;  ///< Of a message in its log. It is filled in with `arrived`.
  QueueTraffic::Figures traffic = {};
  /// Of a stream's topic. They are filled in with `arrived`.
  std::uint64_t records = 0, record_bytes = 0;
  NodeId node{0};        ///< The leader of its shard, or the node of an exclusive queue.
  bool is_down = false;  ///< Its shard has no quorum, so only its name and its place are known.
};
using QueueRows = std::deque<QueueRow>;

/// `visit(vhost, name, place)` for those that who asks may see, some of them a turn.
void walk_queues(AdminCall& call, std::vector<VhostRef> vhosts,
                 std::function<void(const std::string&, std::string_view, const amqp::QueuePlace&)> visit,
                 AdminAgent::Then done);
/// Fills in all but `arrived`, or that too.
void describe_queues(AdminCall& call, const std::shared_ptr<QueueRows>& rows, bool with_arrived, AdminAgent::Then done);
/// Both, of one virtual host or of all.
void gather_queues(AdminCall& call, const std::optional<std::string>& vhost, bool with_arrived,
                   std::function<void(std::shared_ptr<QueueRows>)> then);
/// One for each priority, the lowest first. A local queue has none in the shards.
void add_logs_of(const amqp::QueuePlace& place, std::vector<AdminAgent::LogFigures>& logs);
/// The same for any queue, measured.
void measure_logs_of(AdminCall& call, const amqp::QueuePlace& place,
                     std::function<void(const std::vector<AdminAgent::LogFigures>&)> then);

/// RabbitMQ's counts of messages. The rates at which they grow follow from the traffic.
Json::Object message_counts_json(std::uint64_t ready, std::uint64_t unacknowledged,
                                 const QueueTraffic::Figures& traffic);
/// RabbitMQ's `message_stats`.
Json::Object message_stats_json(const QueueTraffic::Figures& traffic);
/// With RabbitMQ's names.
Json::Object queue_json(const QueueRow& row);

}  // namespace braid
