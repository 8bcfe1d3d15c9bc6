// Braid, Apache-2.0.
#include "actors/admin/queues/queue_rows.hpp"

#include "actors/admin/amqp_table.hpp"
#include "actors/admin/stalled_shards.hpp"
#include "actors/vhosts/definitions/policy.hpp"

namespace braid {
namespace {

Json policy_rules_json(const amqp::PolicyRules& rules) {
  Json::Object said;
  const auto put = [&](const char* name, const auto& value) {
    if (!value) return;
    if constexpr (std::is_same_v<decltype(*value), const std::uint64_t&>)
      said.emplace_back(name, count_json(*value));
    else
      said.emplace_back(name, *value);
  };
  put("message-ttl", rules.message_ttl_ms);
  put("expires", rules.expires_ms);
  put("max-length", rules.max_length);
  put("max-length-bytes", rules.max_length_bytes);
  put("max-length-bytes", rules.max_stream_bytes);
  put("max-age", rules.max_age);
  put("delivery-limit", rules.delivery_limit);
  put("consumer-timeout", rules.consumer_timeout_ms);
  put("delayed-retry-type", rules.retry_type);
  put("delayed-retry-min", rules.retry_min_ms);
  put("delayed-retry-max", rules.retry_max_ms);
  put("dead-letter-exchange", rules.dead_letter_exchange);
  put("dead-letter-routing-key", rules.dead_letter_routing_key);
  put("dead-letter-strategy", rules.dead_letter_strategy);
  for (const char* name : {"drop-head", "reject-publish", "reject-publish-dlx"})
    if (rules.overflow == amqp::overflow_of(name)) said.emplace_back("overflow", name);
  return said;
}

/// The rows from `first` to `behind`.
void describe_some(AdminCall& call, const std::shared_ptr<QueueRows>& rows, std::size_t first, std::size_t behind,
                   const AdminAgent::Then& done) {
  const auto missing = std::make_shared<std::size_t>(call.services.queue_hosts() + 1);
  const auto one_less = [missing, done] {
    if (--*missing == 0) done();
  };
  std::vector<std::vector<QueueRow*>> by_loop(call.services.queue_hosts());
  const StalledShards stalled(call);
  for (std::size_t i = first; i < behind; ++i) {
    QueueRow& row = (*rows)[i];
    const QueueId queue = row.place.queue;
    row.node = is_local_queue(queue) ? node_of(queue) : call.services.leader_of(shard_of(queue));
    row.is_down = !is_local_queue(queue) && stalled.skip(shard_of(queue));
    if (!row.is_down) by_loop[row.place.loop].push_back(&row);
  }
  for (std::size_t loop = 0; loop < by_loop.size(); ++loop) {
    DescribeQueues request;
    for (const QueueRow* row : by_loop[loop]) request.queues.push_back(row->place.queue);
    if (request.queues.empty()) {
      one_less();
      continue;
    }
    call.inquire<QueuesDescribed>(call.services.queue_host(loop), std::move(request),
                                  [rows, asked = std::move(by_loop[loop]), one_less](const QueuesDescribed& found) {
                                    // In the order that was asked for, without those that have gone.
                                    auto it = found.queues.begin();
                                    for (QueueRow* row : asked) {
                                      if (it == found.queues.end() || it->queue != row->place.queue) continue;
                                      row->definition = it->definition;
                                      row->ready = it->ready;
                                      row->unacknowledged = it->unacknowledged;
                                      row->consumers = it->consumers;
                                      row->traffic = it->traffic;
                                      row->ready_bytes = it++->bytes;
                                    }
                                    one_less();
                                  });
  }
  one_less();
}

void measure_streams(AdminCall& call, const std::shared_ptr<QueueRows>& rows, std::size_t first, std::size_t behind,
                     const AdminAgent::Then& done) {
  std::vector<AdminAgent::LogFigures> logs;
  std::vector<QueueRow*> row_of_log;
  // In a cluster a stream's messages bypass its queue.
  const bool counts_topic = call.services.is_replicated();
  for (std::size_t i = first; i < behind; ++i) {
    QueueRow& row = (*rows)[i];
    if (row.place.type != amqp::QueueType::stream) continue;
    if (const TopicRef topic = call.services.directory.find(amqp::stream_topic(row.vhost, row.name)))
      for (const PartitionPlacement& partition : topic->partitions) logs.push_back({partition.shard, partition.id});
    row_of_log.resize(logs.size(), &row);
    if (counts_topic) row.arrived = 0;
  }
  call.measure_logs(std::move(logs), [rows, counts_topic, row_of_log = std::move(row_of_log),
                                      done](const std::vector<AdminAgent::LogFigures>& measured) {
    for (std::size_t i = 0; i < measured.size(); ++i) {
      row_of_log[i]->records += static_cast<std::uint64_t>(measured[i].end.value - measured[i].start.value);
      row_of_log[i]->record_bytes += measured[i].bytes;
      if (counts_topic) row_of_log[i]->arrived += static_cast<std::uint64_t>(measured[i].end.value);
    }
    done();
  });
}

void count_arrivals(AdminCall& call, const std::shared_ptr<QueueRows>& rows, std::size_t first, std::size_t behind,
                    const AdminAgent::Then& done) {
  std::vector<AdminAgent::LogFigures> logs;
  for (std::size_t i = first; i < behind; ++i) {
    QueueRow& row = (*rows)[i];
    add_logs_of(row.place, logs);
    if (is_local_queue(row.place.queue))
      row.arrived = row.traffic[static_cast<std::size_t>(QueueTraffic::Event::published)].count;
  }
  call.measure_logs(std::move(logs), [=, &call](const std::vector<AdminAgent::LogFigures>& measured) {
    std::size_t row = first;
    for (const AdminAgent::LogFigures& log : measured) {
      while (queue_of(log.partition) != (*rows)[row].place.queue) ++row;
      if (log.end > log.start)
        (*rows)[row].average_bytes = log.bytes / static_cast<std::uint64_t>(log.end.value - log.start.value);
      (*rows)[row].arrived += static_cast<std::uint64_t>(log.end.value);
    }
    measure_streams(call, rows, first, behind, done);
  });
}

}  // namespace

void walk_queues(AdminCall& call, std::vector<VhostRef> vhosts,
                 std::function<void(const std::string&, std::string_view, const amqp::QueuePlace&)> visit,
                 AdminAgent::Then done) {
  call.in_parts(
      [&call, vhosts = std::move(vhosts), visit = std::move(visit), next = std::uint32_t{0}]() mutable {
        for (std::size_t left = AdminAgent::kPerStep; left > 0 && !vhosts.empty(); --left) {
          amqp::VhostView& vhost = *vhosts.back();
          if (vhost.deleted() || next >= vhost.queue_numbers()) {
            vhosts.pop_back();
            next = 0;
            continue;
          }
          const auto number = static_cast<amqp::QueueNumber>(next++);
          if (!is_for_clients(vhost.place(number))) continue;
          const std::string_view name = vhost.topology().queue_name(number);
          if (may_see(call.caller, Kind::queue, vhost.name(), name)) visit(vhost.name(), name, vhost.place(number));
        }
        return !vhosts.empty();
      },
      std::move(done));
}

void describe_queues(AdminCall& call, const std::shared_ptr<QueueRows>& rows, bool with_arrived,
                     AdminAgent::Then done) {
  constexpr std::size_t at_once = AdminAgent::kPerStep;
  call.one_by_one((rows->size() + at_once - 1) / at_once,
                  [&call, rows, with_arrived](std::size_t part, const AdminAgent::Then& next) {
                    const std::size_t first = part * at_once, behind = std::min(first + at_once, rows->size());
                    describe_some(call, rows, first, behind, [=, &call] {
                      with_arrived ? count_arrivals(call, rows, first, behind, next) : next();
                    });
                  },
                  std::move(done));
}

void gather_queues(AdminCall& call, const std::optional<std::string>& vhost, bool with_arrived,
                   std::function<void(std::shared_ptr<QueueRows>)> then) {
  find_vhosts(call, vhost, [=, &call](std::vector<VhostRef> vhosts) {
    const auto rows = call.share<QueueRows>();
    walk_queues(
        call, std::move(vhosts),
        [rows](const std::string& in, std::string_view name, const amqp::QueuePlace& place) {
          rows->push_back({in, std::string(name), place});
        },
        [=, &call] {
          if (call.count_memory(rows->size() * (sizeof(QueueRow) + 64)))
            describe_queues(call, rows, with_arrived, [rows, then] { then(rows); });
        });
  });
}

void add_logs_of(const amqp::QueuePlace& place, std::vector<AdminAgent::LogFigures>& logs) {
  if (is_local_queue(place.queue)) return;
  for (unsigned priority = 0; priority <= place.max_priority; ++priority)
    logs.push_back({shard_of(place.queue), queue_partition(place.queue, static_cast<std::uint8_t>(priority))});
}

void measure_logs_of(AdminCall& call, const amqp::QueuePlace& place,
                     std::function<void(const std::vector<AdminAgent::LogFigures>&)> then) {
  const auto logs = std::make_shared<std::vector<AdminAgent::LogFigures>>();
  add_logs_of(place, *logs);
  if (!logs->empty()) return call.measure_logs(std::move(*logs), then);
  // Only its host knows the logs of a local queue.
  logs->resize(place.max_priority + std::size_t{1});
  const auto missing = std::make_shared<std::size_t>(logs->size());
  for (std::size_t i = 0; i < logs->size(); ++i) {
    const PeekQueue nothing{place.queue, static_cast<std::uint8_t>(i), Offset(0), 0, false};
    call.inquire<QueuePeeked>(call.services.queue_host(place.loop), nothing, [=](const QueuePeeked& found) {
      (*logs)[i] = {ShardId(0), queue_partition(nothing.queue, nothing.priority), found.next, found.end};
      if (--*missing == 0) then(*logs);
    });
  }
}

Json::Object message_stats_json(const QueueTraffic::Figures& traffic) {
  constexpr std::array<const char*, 4> names{"publish", "deliver_get", "redeliver", "ack"};
  Json::Object stats;
  for (std::size_t i = 0; i < names.size(); ++i) {
    stats.emplace_back(names[i], count_json(traffic[i].count));
    stats.emplace_back(std::string(names[i]) + "_details", Json::Object{{"rate", Json::Value(traffic[i].per_second)}});
  }
  return stats;
}

Json::Object message_counts_json(std::uint64_t ready, std::uint64_t unacknowledged,
                                 const QueueTraffic::Figures& traffic) {
  using enum QueueTraffic::Event;
  const auto rate = [&](QueueTraffic::Event event) { return traffic[static_cast<std::size_t>(event)].per_second; };
  const auto details = [](double per_second) { return Json::Object{{"rate", Json::Value(per_second)}}; };
  const double growth = rate(published) - rate(acknowledged) - rate(discarded);
  // What is discarded may have been ready or delivered, so this part is an estimate.
  const double of_held = unacknowledged == 0 ? 0 : rate(delivered) - rate(redelivered) - rate(acknowledged);
  return {{"messages", count_json(ready + unacknowledged)},
          {"messages_details", details(growth)},
          {"messages_ready", count_json(ready)},
          {"messages_ready_details", details(growth - of_held)},
          {"messages_unacknowledged", count_json(unacknowledged)},
          {"messages_unacknowledged_details", details(of_held)}};
}

Json::Object queue_json(const QueueRow& row) {
  const amqp::QueueDefinition definition =
      amqp::QueueDefinition::decode(row.definition).value_or(amqp::QueueDefinition{});
  const amqp::PolicyRules rules = row.place.rules ? *row.place.rules : amqp::PolicyRules{};
  const bool is_stream = row.place.type == amqp::QueueType::stream;
  const std::uint64_t ready = is_stream ? row.records : row.ready, unacknowledged = is_stream ? 0 : row.unacknowledged;
  const std::uint64_t ready_bytes = is_stream ? row.record_bytes : row.ready_bytes;
  QueueTraffic::Figures traffic = row.traffic;
  // What a stream's queue delivers goes to its topic, and not to consumers.
  if (is_stream) traffic = {traffic[0]};
  traffic[0].count = row.arrived;
  Json::Object object{{"name", row.name},
                      {"vhost", row.vhost},
                      {"type", name_of(row.place.type)},
                      {"durable", row.place.durable},
                      {"auto_delete", row.place.auto_delete},
                      {"exclusive", row.place.exclusive_to != amqp::ConnectionNumber::none},
                      {"arguments", to_json_object(definition.table())},
                      {"effective_policy_definition", policy_rules_json(rules)},
                      {"node", node_name(row.node)},
                      {"state", row.is_down ? "down" : "running"}};
  if (!row.is_down) std::ranges::move(message_counts_json(ready, unacknowledged, traffic), std::back_inserter(object));
  if (!row.is_down)
    object.insert(object.end(), {{"message_bytes", count_json(ready_bytes + unacknowledged * row.average_bytes)},
                                 {"message_bytes_ready", count_json(ready_bytes)},
                                 {"consumers", count_json(row.consumers)},
                                 {"arrived", count_json(row.arrived)},
                                 {"message_stats", message_stats_json(traffic)}});
  if (!rules.policy.empty()) object.emplace_back("policy", rules.policy);
  if (!rules.operator_policy.empty()) object.emplace_back("operator_policy", rules.operator_policy);
  if (const auto target = amqp::dead_letter_target(definition, rules))
    object.emplace_back("dead_letter_exchange", target->exchange);
  if (is_stream) object.emplace_back("topic", amqp::stream_topic(row.vhost, row.name));
  return object;
}

}  // namespace braid
