// Braid, Apache-2.0.
//
// Queues: a page of them, RabbitMQ's list, one of them; declaring, deleting and purging.
#include "actors/admin/call/amqp_clients.hpp"
#include "actors/admin/queues/connections.hpp"
#include "actors/admin/queues/listing.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "actors/admin/stalled_shards.hpp"

namespace braid {
namespace {

/// `key` has its rank, if it has one.
void offer_queue(Pager<QueueRow>& pager, std::string& key, const std::string& vhost, std::string_view name,
                 const amqp::QueuePlace& place) {
  key.append(name).append(1, '\n').append(vhost);  // no name has a line's end in it
  pager.offer(key, [&] { return QueueRow{vhost, std::string(name), place}; });
}

void show_queue_page(AdminCall& call, const std::shared_ptr<Pager<QueueRow>>& pager, bool has_next) {
  const auto rows = call.share<QueueRows>();
  for (auto& [key, row] : pager->things) rows->push_back(std::move(row));
  describe_queues(call, rows, true, [=, &call] {
    call.answer_page("queues", pager->total, has_next ? pager->next() : std::nullopt, [rows] {
      Json::Array list;
      for (const QueueRow& row : *rows) list.push_back(queue_json(row));
      return list;
    });
  });
}

/// Beside each queue's place only its depth is asked for, while the walk goes on.
class DeepestQueues {
 public:
  DeepestQueues(AdminCall& call, std::shared_ptr<Pager<QueueRow>> pager, std::vector<VhostRef> vhosts)
      : call_(call), pager_(std::move(pager)), unasked_(call.services.queue_hosts()), vhosts_(std::move(vhosts)) {}

  void find() {
    walk_queues(
        call_, vhosts_,
        [this](const std::string& vhost, std::string_view name, const amqp::QueuePlace& place) {
          if (!pager_->wish.matches(name)) return;
          if (!is_local_queue(place.queue) && stalled_.skip(shard_of(place.queue))) {
            std::string key = falling_key(0);
            return offer_queue(*pager_, key, vhost, name, place);
          }
          unasked_[place.loop].push_back({&vhost, std::string(name), place});
          if (unasked_[place.loop].size() == AdminAgent::kPerStep) ask_host(place.loop);
        },
        [this] {
          for (std::size_t loop = 0; loop < unasked_.size(); ++loop)
            if (!unasked_[loop].empty()) ask_host(loop);
          one_less();
        });
  }

 private:
  struct Found {
    const std::string* vhost;
    std::string name;
    amqp::QueuePlace place;
  };

  void ask_host(std::size_t loop) {
    const auto asked = std::make_shared<std::vector<Found>>(std::exchange(unasked_[loop], {}));
    DescribeQueues request{{}, true};
    for (const Found& each : *asked) request.queues.push_back(each.place.queue);
    ++missing_;
    call_.inquire<QueuesDescribed>(
        call_.services.queue_host(loop), std::move(request), [this, asked](const QueuesDescribed& its) {
          std::string key;
          for (std::size_t i = 0; i < asked->size(); ++i) {
            const Found& it = (*asked)[i];
            offer_queue(*pager_, key.assign(falling_key(its.depths[i])), *it.vhost, it.name, it.place);
          }
          one_less();
        });
  }

  void one_less() {
    if (--missing_ != 0) return;
    vhosts_.clear();  // on their loop
    show_queue_page(call_, pager_, false);
  }

  AdminCall& call_;
  const StalledShards stalled_{call_};
  const std::shared_ptr<Pager<QueueRow>> pager_;
  std::vector<std::vector<Found>> unasked_;  ///< by loop
  std::vector<VhostRef> vhosts_;             ///< which have the names that are pointed to
  std::size_t missing_ = 1;                  ///< answers, and the end of the walk
};

void page_queues(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const auto pager = call.share<Pager<QueueRow>>(*wish);
  const auto offer = [pager, key = std::string()](const std::string& vhost, std::string_view name,
                                                  const amqp::QueuePlace& place) mutable {
    if (pager->wish.matches(name)) offer_queue(*pager, key.erase(), vhost, name, place);
  };
  find_vhosts(call, vhost_named(call), [=, &call](std::vector<VhostRef> vhosts) {
    if (call.given.text("sort") == "messages") return call.keep<DeepestQueues>(call, pager, std::move(vhosts)).find();
    walk_queues(call, std::move(vhosts), offer, [&call, pager] { show_queue_page(call, pager, true); });
  });
}

void list_queues(AdminCall& call) {
  gather_queues(call, vhost_named(call), true, [&call](const std::shared_ptr<QueueRows>& rows) {
    answer_listing(call, {rows->size(),
                          [rows](std::size_t i) {
                            return std::pair<std::string_view, std::string_view>((*rows)[i].vhost, (*rows)[i].name);
                          },
                          [rows](std::size_t i) { return Json(queue_json((*rows)[i])); }});
  });
}

/// Adds how long the next message has waited; nothing when there is none.
void find_head(AdminCall& call, const amqp::QueuePlace& place, PeekQueue peek, Json::Object& queue,
               const AdminAgent::Then& then) {
  call.inquire<QueuePeeked>(call.services.queue_host(place.loop), peek, [=, &call, &queue](const QueuePeeked& found) {
    if (RecordView record; !found.runs.empty() && RunWalker(found.runs[0]).next(record))
      queue.emplace_back("head_message_age_seconds",
                         std::max<std::int64_t>(call.loop().wall_clock().value - record.timestamp.value, 0) / 1000);
    else if (found.error == QueueErrc::none && peek.priority > 0)
      return find_head(call, place, {peek.queue, static_cast<std::uint8_t>(peek.priority - 1), Offset(0), 1}, queue,
                       then);
    then();
  });
}

/// Who is connected from where is for those who may describe the cluster.
void add_consumers(AdminCall& call, const QueueRow& row, Json::Object& queue) {
  const auto consumers = call.share<Json::Array>();
  const auto answer = [&call, &queue, consumers] {
    queue.emplace_back("consumer_details", std::move(*consumers));
    answer_columns(call, std::move(queue));
  };
  if (row.consumers == 0 || !call.caller.may(Verb::describe, kCluster)) return answer();
  walk_amqp_clients(
      call, true,
      [consumers, vhost = row.vhost, name = row.name](const AmqpClient& client) {
        for (const ClientFacts::Consumer& each : client.consumers)
          if (client.vhost == vhost && each.queue == name && consumers->size() < AdminAgent::kPerStep / 4)
            consumers->push_back(consumer_json(client, each, node_name(client.node)));
      },
      answer);
}

void show_queue(AdminCall& call) {
  find_vhosts(call, call.names[0], [&call](const std::vector<VhostRef>& vhosts) {
    const std::string &vhost = vhosts[0]->name(), &name = call.names[1];
    const auto place = allow_to_see(call, Kind::queue, vhost, name) ? find_queue(call, *vhosts[0], name) : std::nullopt;
    if (!place) return;
    const auto rows = call.share<QueueRows>(1, QueueRow{vhost, name, *place});
    describe_queues(call, rows, true, [&call, &row = rows->front()] {
      auto& queue = call.keep<Json::Object>(queue_json(row));
      if (call.services.is_replicated() && !is_local_queue(row.place.queue))
        queue.emplace_back("shard", std::int64_t{shard_of(row.place.queue).value});
      if (row.ready == 0) return add_consumers(call, row, queue);
      find_head(call, row.place, {row.place.queue, row.place.max_priority, Offset(0), 1}, queue,
                [&call, &row, &queue] { add_consumers(call, row, queue); });
    });
  });
}

void put_queue(AdminCall& call) {
  if (call.names[1].empty()) return call.invalid("the queue name must not be empty");
  if (call.given.flag("exclusive")) return call.invalid("an exclusive queue belongs to a connection");
  open_vhost(call, [&call](amqp::Access& access, const amqp::VhostView& vhost) {
    auto arguments = arguments_of(call);
    if (!arguments) return;
    // Terraform and others say the type beside the arguments.
    if (const std::string type = call.given.text("type");
        !type.empty() && type != "classic" && !amqp::Table(arguments->view()).find("x-queue-type"))
      arguments =
          Bytes::copy(std::string(arguments->view())
                          .append(amqp::TableWriter().put("x-queue-type", std::string_view(type)).table().encoded()));
    const amqp::DefineQueue request{vhost.name(), call.names[1],
                                    false,        call.given.flag("durable", true),
                                    false,        call.given.flag("auto_delete"),
                                    *arguments,   {},
                                    false,        call.caller.owner_key()};
    define<amqp::QueueDefined>(call, access, request, [&call, status = vhost.find_queue(request.name) ? 204 : 201] {
      call.answer(Json(), status);
    });
  });
}

/// An operator may do to an exclusive queue what only its connection may.
template <class Request>
void change_queue(AdminCall& call, Request request) {
  open_vhost(call, [&call, request](amqp::Access& access, const amqp::VhostView& vhost) mutable {
    request.vhost = vhost.name();
    request.name = call.names[1];
    request.who = access.connection(call.id());
    const auto keeper = access.define(request);
    if (!keeper) return refuse(call, keeper.error());
    // Of one that is not there the keeper is asked all the same: an earlier deletion may not be stored.
    if (vhost.find_queue(request.name)) {
      const auto place = find_queue(call, vhost, request.name);
      if (!place) return;
      if (call.caller.may(Verb::alter, kCluster)) request.who = place->exclusive_to;
    }
    call.inquire<amqp::QueueDropped>(**keeper, request,
                                     [&call](const amqp::QueueDropped& done) { answer_dropped(call, done); });
  });
}

void delete_queue(AdminCall& call) {
  change_queue(call, amqp::DropQueue{{}, {}, call.given.flag("if-unused"), call.given.flag("if-empty")});
}

void purge_queue(AdminCall& call) {
  change_queue(call, amqp::EmptyQueue{});
}

constexpr AdminRoute kQueueRoutes[] = {
    {"GET", "/api/v1/queues", kLogIn, task<page_queues>},
    {"GET", "/api/queues", kLogIn, task<list_queues>},
    {"GET", "/api/queues/*", kLogIn, task<list_queues>},
    {"GET", "/api/queues/*/*", kLogIn, task<show_queue>},
    {"PUT", "/api/queues/*/*", kLogIn, task<put_queue>, AdminRoute::Body::optional},
    {"DELETE", "/api/queues/*/*", kLogIn, task<delete_queue>},
    {"DELETE", "/api/queues/*/*/contents", kLogIn, task<purge_queue>},
};

}  // namespace

std::span<const AdminRoute> queue_routes() {
  return kQueueRoutes;
}

}  // namespace braid
