// Braid, Apache-2.0.
//
// Exchanges: a page of them, RabbitMQ's list, one of them; declaring, deleting, and publishing to one.
#include <fmt/format.h>

#include "actors/admin/amqp_table.hpp"
#include "actors/admin/call/hooked.hpp"
#include "actors/admin/call/messages.hpp"
#include "actors/admin/http_response.hpp"
#include "actors/admin/queues/listing.hpp"
#include "actors/admin/queues/vhosts.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/message_record.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "config/units.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

struct ExchangeRow {
  ExchangeRow(const std::string& its_vhost, const amqp::Vhost::ExchangeInfo& its)
      : vhost(its_vhost), name(its.name), arguments(its.arguments.encoded()), info(its) {
    // The broker's own is nobody's business.
    if (vhost == amqp::default_vhost && name == amqp::bridge_exchange && info.bindings != 0) --info.bindings;
  }
  Json json() const {
    return Json::Object{{"name", name},
                        {"vhost", vhost},
                        {"type", name_of(info.type)},
                        {"durable", info.durable},
                        {"auto_delete", info.auto_delete},
                        {"internal", info.internal},
                        {"arguments", to_json_object(amqp::Table(arguments))},
                        {"bindings", count_json(info.bindings)}};
  }
  std::string vhost, name, arguments;
  amqp::Vhost::ExchangeInfo info;  ///< without its views
};

using ExchangeVisit = std::function<void(const std::string& vhost, const amqp::Vhost::ExchangeInfo&)>;

void walk_exchanges(AdminCall& call, const ExchangeVisit& visit, const AdminAgent::Then& done) {
  find_vhosts(call, vhost_named(call), [=, &call](std::vector<VhostRef> found) {
    const auto step = [&call, visit, vhosts = std::move(found), next = std::uint32_t{0}]() mutable {
      for (std::size_t left = AdminAgent::kPerStep; left > 0 && !vhosts.empty(); --left) {
        const amqp::Vhost& vhost = vhosts.back()->topology();
        if (const auto number = static_cast<amqp::ExchangeNumber>(next); next++ >= vhost.exchange_numbers()) {
          vhosts.pop_back();
          next = 0;
        } else if (vhost.is_in_use(number) &&
                   may_see(call.caller, Kind::exchange, vhost.name(), vhost.exchange_name(number))) {
          visit(vhost.name(), vhost.info(number));
        }
      }
      return !vhosts.empty();
    };
    call.in_parts(step, done);
  });
}

void page_exchanges(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const auto pager = call.share<Pager<ExchangeRow>>(*wish);
  walk_exchanges(
      call,
      [pager](const std::string& vhost, const amqp::Vhost::ExchangeInfo& info) {
        if (pager->wish.matches(info.name))
          pager->offer(std::string(info.name) + '\n' + vhost, [&] { return ExchangeRow(vhost, info); });
      },
      [&call, pager] {
        call.answer_page("exchanges", pager->total, pager->next(), [pager] {
          Json::Array list;
          for (const auto& [key, row] : pager->things) list.push_back(row.json());
          return list;
        });
      });
}

void list_exchanges(AdminCall& call) {
  const auto rows = call.share<std::deque<ExchangeRow>>();
  walk_exchanges(
      call,
      [rows](const std::string& vhost, const amqp::Vhost::ExchangeInfo& info) { rows->emplace_back(vhost, info); },
      [&call, rows] {
        if (!call.count_memory(rows->size() * (sizeof(ExchangeRow) + 64))) return;
        answer_listing(call, {rows->size(),
                              [rows](std::size_t i) {
                                return std::pair<std::string_view, std::string_view>((*rows)[i].vhost, (*rows)[i].name);
                              },
                              [rows](std::size_t i) { return (*rows)[i].json(); }});
      });
}

void show_exchange(AdminCall& call) {
  find_vhosts(call, call.names[0], [&call](const std::vector<VhostRef>& vhosts) {
    const amqp::Vhost& vhost = vhosts[0]->topology();
    const std::string name = exchange_named(call.names[1]);
    if (!allow_to_see(call, Kind::exchange, vhost.name(), name)) return;
    const auto number = vhost.find_exchange(name);
    number ? answer_columns(call, ExchangeRow(vhost.name(), vhost.info(*number)).json())
           : call.fail(404, "not_found", {});
  });
}

void put_exchange(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, amqp::VhostView& vhost) {
    const auto arguments = arguments_of(call);
    if (!arguments) return;
    if (call.names[1].size() > UINT8_MAX) return call.invalid("an exchange name must be at most 255 bytes");
    const amqp::DefineExchange request{vhost.name(),
                                       exchange_named(call.names[1]),
                                       call.given.text("type"),
                                       call.given.flag("durable", true),
                                       call.given.flag("auto_delete"),
                                       call.given.flag("internal"),
                                       *arguments};
    define(call, access, request,
           [&call, status = vhost.topology().find_exchange(request.name) ? 204 : 201] { call.answer(Json(), status); });
  });
}

void delete_exchange(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, amqp::VhostView& vhost) {
    const amqp::DropExchange request{vhost.name(), exchange_named(call.names[1]), call.given.flag("if-unused")};
    const auto keeper = access.define(request);
    if (!keeper) return refuse(call, keeper.error());
    call.inquire<amqp::Defined>(**keeper, request, [&call](const amqp::Defined& done) { answer_dropped(call, done); });
  });
}

// -- publishing -------------------------------------------------------------------------------------------------------

/// Views show the JSON, and `headers`.
struct PropertiesOfJson {
  const Json& object;
  amqp::BasicProperties properties = {};
  Bytes headers = {};
  std::string problem = {};

  template <class Value>
  void operator()(Value amqp::BasicProperties::*field, std::string name, amqp::PropertyFlag flag) {
    std::ranges::replace(name, '-', '_');
    const Json* given = object.find(name);
    if (!given || *given == Json() || *given == Json(Json::Array())) return;
    properties.set(flag);
    const auto* text = given->get<std::string>();
    if constexpr (std::is_same_v<Value, amqp::Table>) {
      const auto table = to_table(*given);
      if (!table) problem = "the headers: " + table.error();
      headers = table.value_or({});
      properties.*field = amqp::Table(headers.view());
    } else if constexpr (std::is_integral_v<Value>) {
      const auto number = parse_integer(text ? *text : to_json(*given));
      if (!number || !std::in_range<Value>(*number))
        problem = "the property '" + name + "' must be a number that AMQP can carry";
      properties.*field = static_cast<Value>(number.value_or(0));
    } else if (text && text->size() <= UINT8_MAX) {
      properties.*field = *text;
    } else {
      problem = "the property '" + name + "' must be a string of at most 255 bytes";
    }
  }
};

/// A message on its way to its queues and delays.
struct Sending {
  std::size_t missing = 1;
  bool is_routed = false, is_refused = false, has_failed = false;
};

/// What only the bridge has got is routed if a topic keeps it or a subscriber is there, as for a mandatory message.
void ask_whether_reached(AdminCall& call, std::string_view key, Sending& sending, const AdminAgent::Then& one_less) {
  const auto name = amqp::to_topic_name(key);
  sending.is_routed = name && (call.services.routes.topic_for(*name, call.services.directory) ||
                               call.services.is_wanted_elsewhere(*name));
  if (!name || sending.is_routed) return;
  const auto ask_for_subscribers = [&](const auto& whom) {
    ++sending.missing;
    call.inquire<SubscribersFound>(whom, FindSubscribers{Bytes::copy(*name), amqp::bridge_client()},
                                   [&sending, one_less](const SubscribersFound& found) {
                                     sending.is_routed = sending.is_routed || found.any;
                                     one_less();
                                   });
  };
  for (const RouterActor& router : call.services.routers) ask_for_subscribers(router);
  if (call.services.may_be_wanted_by_services(*name)) ask_for_subscribers(call.services.queue_proxy);
}

void send_routed(AdminCall& call, amqp::Access& access, amqp::VhostView& vhost, const amqp::Routed& routed,
                 amqp::MessageRecordEncoder::Publish message, const amqp::BasicProperties& properties) {
  auto& sending = call.keep<Sending>();
  const auto one_less = [&call, &access, &sending, bytes = message.body[0].size() + message.properties.size()] {
    if (--sending.missing != 0) return;
    if (sending.has_failed) return call.fail(Errc::storage_failed, "the message was not stored");
    if (sending.is_refused) return call.invalid("a queue is at its limit and has refused the message");
    if (!sending.is_routed) ++call.services.metrics.amqp_unroutable;
    call.pay(access, true, bytes, [&call, &sending] { call.answer(Json::Object{{"routed", sending.is_routed}}); });
  };
  const auto stored = [&sending, one_less](const Published& done) {
    sending.has_failed = sending.has_failed || done.error != QueueErrc::none;
    sending.is_refused = sending.is_refused || !done.refused.empty();
    one_less();
  };
  const auto batch = [&] {
    BatchBuilder builder;
    amqp::MessageRecordEncoder().add(builder, call.loop().wall_clock(), message);
    return builder.finish();
  };
  std::map<std::uint32_t, std::vector<QueueId>> by_loop;
  sending.is_routed = !routed.delayed.empty();
  for (const amqp::QueueNumber number : routed.queues) {
    by_loop[vhost.place(number).loop].push_back(vhost.place(number).queue);
    sending.is_routed = sending.is_routed || is_for_clients(vhost.place(number));
  }
  if (!sending.is_routed && !by_loop.empty()) ask_whether_reached(call, message.routing_key, sending, one_less);
  sending.missing += by_loop.size() + routed.delayed.size();
  const Bytes now = batch();
  for (auto& [loop, queues] : by_loop)
    call.inquire<Published>(call.services.queue_host(loop),
                            PublishToQueues{now, std::move(queues), properties.priority, properties.persistent()},
                            stored);
  message.expiration = {};  // its time to live begins when it has waited
  for (const amqp::ExchangeNumber waiting : routed.delayed)
    call.inquire<Published>(call.services.delay_proxy,
                            DelayMessages{vhost.name(), std::string(vhost.topology().exchange_name(waiting)),
                                          amqp::delay_ms(properties), batch(), properties.persistent()},
                            stored);
  ++call.services.metrics.amqp_published;
  one_less();
}

/// Empty when the message is in order.
std::string publish_problem(const AdminCall& call, const PropertiesOfJson& read, std::string_view key,
                            std::size_t bytes) {
  const amqp::BasicProperties& properties = read.properties;
  if (!read.problem.empty()) return read.problem;
  if (key.size() > UINT8_MAX) return "a routing key must be at most 255 bytes";
  if (bytes > call.services.settings.amqp_protocol.max_message_bytes)
    return "the message is larger than amqp.max_message_bytes";
  if (properties.has(amqp::PropertyFlag::user_id) && !call.caller.is_unlimited() &&
      properties.user_id != call.caller.principal().name)
    return fmt::format("user_id property set to '{}' but authenticated user was '{}'", properties.user_id,
                       call.caller.principal().name);
  if (properties.has(amqp::PropertyFlag::expiration) && !amqp::parse_expiration(properties.expiration))
    return fmt::format("invalid expiration '{}'", properties.expiration);
  return amqp::check_sender_selected(properties).value_or(amqp::TopologyError{}).text;
}

void route_judged(AdminCall& call, amqp::Access& access, amqp::VhostView& vhost, const HookedMessage& judged) {
  const std::string_view key = judged.topic(), body = judged.value();
  const Bytes encoded = judged.amqp_properties();
  amqp::BasicProperties properties;
  if (key.size() > UINT8_MAX || decode_properties(encoded.view(), amqp::stored_limits, properties))
    return call.fail(422, "refused", "AMQP cannot carry the message as it is now");
  if (judged.is_routed() && !access.allow_exchange(judged.exchange(), key, properties))
    return refuse(call, access.refusal());
  const auto exchange = vhost.topology().publishable(judged.exchange());
  if (!exchange) return refuse(call, exchange.error());
  const amqp::Routed routed = access.route(*exchange, {key, properties});
  if (!access.publish({key, properties}, routed)) return refuse(call, access.refusal());
  for (const amqp::QueueNumber queue : routed.queues)
    if (const std::string_view name = vhost.topology().queue_name(queue);
        vhost.place(queue).type == amqp::QueueType::stream &&
        !call.services.directory.find(amqp::stream_topic(vhost.name(), name)))
      return call.invalid(fmt::format("the topic of the stream '{}' was deleted; declare the stream again", name));
  amqp::MessageRecordEncoder::Publish message{
      judged.exchange(), key, encoded.view(), properties.expiration, {&body, 1}};
  message.own_stream = routed.left_out;
  std::string scratch;
  if (const auto bcc = properties.headers.find("BCC")) {
    message.bcc = bcc->as_array();
    message.properties = amqp::without_header(message.properties, "BCC", scratch);
  }
  send_routed(call, access, vhost, routed, message, properties);
}

void publish_in(AdminCall& call, amqp::Access& access, amqp::VhostView& vhost, amqp::MatchProgress& matching) {
  const std::string name = exchange_named(call.names[1]), key = call.given.text("routing_key");
  const auto payload = read_bytes(call.given.body(), "payload", "payload_encoding");
  if (!payload) return call.invalid(payload.error());
  const Json none, *given = call.given.body().find("properties");
  if (given && !is_soon_written(*given)) return call.invalid("the properties are too many or too long");
  PropertiesOfJson read{given ? *given : none};
  amqp::BasicProperties::describe(read);
  const auto copied = security::from_base64(call.given.text("encoded_properties"));
  if (call.given.has("encoded_properties") &&
      (given || !copied || decode_properties(*copied, amqp::stored_limits, read.properties)))
    return call.invalid("'encoded_properties' must be those of a message, and takes the place of 'properties'");
  const amqp::BasicProperties& properties = read.properties;
  const std::string_view body = payload->value();
  if (std::string problem = publish_problem(call, read, key, body.size()); !problem.empty())
    return call.invalid(std::move(problem));
  if (const auto from = vhost.topology().find_exchange(name);
      from && !vhost.topology().prepare(*from, {key, properties}, matching))
    return call.later([&] { publish_in(call, access, vhost, matching); });
  if (!access.allow_exchange(name, key, properties)) return refuse(call, access.refusal());
  const auto exchange = vhost.topology().publishable(name);
  if (!exchange) return refuse(call, exchange.error());
  if (!call.has_room_to_publish()) return;
  ByteWriter encoded;
  encode_properties(encoded, properties);
  judge_publish(call, hooked_amqp(vhost.name(), name, key, properties, encoded.view(), body, true),
                {200, Json::Object{{"routed", true}}, {}},
                [&call, &access, &vhost](const HookedMessage& judged) { route_judged(call, access, vhost, judged); });
}

void publish_to_exchange(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, amqp::VhostView& vhost) {
    publish_in(call, access, vhost, call.keep<amqp::MatchProgress>());
  });
}

constexpr AdminRoute kExchangeRoutes[] = {
    {"GET", "/api/v1/exchanges", kLogIn, task<page_exchanges>},
    {"GET", "/api/exchanges", kLogIn, task<list_exchanges>},
    {"GET", "/api/exchanges/*", kLogIn, task<list_exchanges>},
    {"GET", "/api/exchanges/*/*", kLogIn, task<show_exchange>},
    {"PUT", "/api/exchanges/*/*", kLogIn, task<put_exchange>, AdminRoute::Body::needed},
    {"DELETE", "/api/exchanges/*/*", kLogIn, task<delete_exchange>},
    {"POST", "/api/exchanges/*/*/publish", kLogIn, task<publish_to_exchange>, AdminRoute::Body::needed,
     AdminRoute::kMessageBodyBytes},
};

}  // namespace

std::span<const AdminRoute> exchange_routes() {
  return kExchangeRoutes;
}

}  // namespace braid
