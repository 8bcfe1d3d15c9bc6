// Braid, Apache-2.0.
//
// Bindings. One has no name of its own: between two ends it is known by its "properties key", which is made of its
// routing key and a digest of its arguments.
#include <fmt/format.h>

#include "actors/admin/amqp_table.hpp"
#include "actors/admin/queues/listing.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

std::string properties_key(std::string_view key, std::string_view arguments) {
  if (arguments.empty()) return key.empty() ? "~" : escaped(key);
  return escaped(key) + '~' + to_cursor(security::digest(security::Hash::sha256, arguments).substr(0, 9));
}

template <class Text>
struct BindingOf {
  Text vhost, source, destination, key, arguments;
  bool to_exchange = false;
};
using BindingView = BindingOf<std::string_view>;
using BindingRow = BindingOf<std::string>;

BindingRow row_of(const BindingView& it) {
  return {std::string(it.vhost), std::string(it.source),    std::string(it.destination),
          std::string(it.key),   std::string(it.arguments), it.to_exchange};
}

Json binding_json(const BindingRow& row) {
  return Json::Object{{"source", row.source},
                      {"vhost", row.vhost},
                      {"destination", row.destination},
                      {"destination_type", row.to_exchange ? "exchange" : "queue"},
                      {"routing_key", row.key},
                      {"arguments", to_json_object(amqp::Table(row.arguments))},
                      {"properties_key", properties_key(row.key, row.arguments)}};
}

/// The ends that are asked for.
struct BindingEnds {
  std::optional<std::string> source = {}, destination = {};
  std::optional<bool> to_exchange = {};

  bool fit(const BindingView& it) const {
    return (!source || source == it.source) && (!destination || destination == it.destination) &&
           (!to_exchange || to_exchange == it.to_exchange);
  }
};

/// Those of which who asks may see both ends.
void walk_bindings(AdminCall& call, std::vector<VhostRef> found, const BindingEnds& ends,
                   const std::function<void(const BindingView&)>& visit, const AdminAgent::Then& done) {
  const auto step = [&call, ends, visit, vhosts = std::move(found), next = std::uint32_t{0}]() mutable {
    if (vhosts.empty()) return false;
    amqp::VhostView& view = *vhosts.back();
    const amqp::Vhost& vhost = view.topology();
    const auto look = [&](const amqp::Binding& binding) {
      const amqp::Destination to = binding.destination;
      if (!to.is_exchange() && !is_for_clients(view.place(to.queue()))) return;
      const BindingView it{vhost.name(),
                           vhost.exchange_name(binding.source),
                           to.is_exchange() ? vhost.exchange_name(to.exchange()) : vhost.queue_name(to.queue()),
                           binding.key,
                           binding.arguments,
                           to.is_exchange()};
      if (ends.fit(it) && may_see(call.caller, Kind::exchange, it.vhost, it.source) &&
          may_see(call.caller, it.to_exchange ? Kind::exchange : Kind::queue, it.vhost, it.destination))
        visit(it);
    };
    if (view.deleted() || !vhost.each_binding_of(next, AdminAgent::kPerStep, look)) {
      vhosts.pop_back();
      next = 0;
    }
    return true;
  };
  call.in_parts(step, done);
}

void page_bindings(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const auto pager = call.share<Pager<BindingRow>>(*wish);
  BindingEnds ends;
  if (call.given.has("source")) ends.source = exchange_named(call.given.text("source"));
  if (call.given.has("destination")) ends.destination = call.given.text("destination");
  const auto offer = [pager, key = std::string()](const BindingView& it) mutable {
    if (!pager->wish.matches(it.source) && !pager->wish.matches(it.destination) && !pager->wish.matches(it.key)) return;
    key.clear();
    for (const std::string_view part : {it.source, it.destination, it.key, it.vhost}) key.append(part) += '\n';
    key.append(it.to_exchange ? "e" : "q").append(it.arguments.empty() ? "" : properties_key({}, it.arguments));
    pager->offer(key, [&] { return row_of(it); });
  };
  find_vhosts(call, vhost_named(call), [=, &call](std::vector<VhostRef> vhosts) {
    walk_bindings(call, std::move(vhosts), ends, offer, [&call, pager] {
      call.answer_page("bindings", pager->total, pager->next(), [pager] {
        Json::Array list;
        for (const auto& [key, row] : pager->things) list.push_back(binding_json(row));
        return list;
      });
    });
  });
}

// -- as RabbitMQ has them ---------------------------------------------------------------------------------------------

using BindingRows = std::deque<BindingRow>;

BindingEnds ends_of_path(const AdminCall& call) {
  const std::vector<std::string>& names = call.names;
  if (call.path.starts_with("/api/queues")) return {{}, names[1], false};
  if (call.path.ends_with("/source")) return {exchange_named(names[1])};
  if (call.path.ends_with("/destination")) return {{}, exchange_named(names[1]), true};
  if (names.size() < 3) return {};
  const bool to_exchange = call.path.find("/q/") == std::string_view::npos;
  return {exchange_named(names[1]), to_exchange ? exchange_named(names[2]) : names[2], to_exchange};
}

/// Answers that what the path names is not there.
using SayMissing = void (*)(AdminCall&);
void say_missing(AdminCall& call) {
  call.fail(404, "not_found", {});
}
/// Only the keeper knows whether the catalog has taken an earlier deletion.
void say_missing_for_good(AdminCall& call) {
  call.inquire<amqp::Defined>(
      definitions_of(call.services), amqp::OpenVhost{std::string(amqp::default_vhost), true},
      [&call](const amqp::Defined& stored) { stored.refusal ? refuse(call, *stored.refusal) : say_missing(call); });
}

/// False: one of the ends is denied or not there, and that is answered.
bool find_ends(AdminCall& call, amqp::VhostView& vhost, const BindingEnds& ends, SayMissing missing) {
  const Kind kind = ends.to_exchange == true ? Kind::exchange : Kind::queue;
  if ((ends.source && !allow_to_see(call, Kind::exchange, vhost.name(), *ends.source)) ||
      (ends.destination && !allow_to_see(call, kind, vhost.name(), *ends.destination)))
    return false;
  const auto has_destination = [&] {
    if (kind == Kind::exchange) return vhost.topology().find_exchange(*ends.destination).has_value();
    const amqp::QueuePlace* place = vhost.find_queue(*ends.destination);
    return place && is_for_clients(*place);
  };
  if ((!ends.source || vhost.topology().find_exchange(*ends.source)) && (!ends.destination || has_destination()))
    return true;
  missing(call);
  return false;
}

/// With those that the default exchange implies.
void gather_bindings(AdminCall& call, SayMissing missing,
                     const std::function<void(std::shared_ptr<BindingRows>)>& then) {
  find_vhosts(call, vhost_named(call), [&call, missing, then](const std::vector<VhostRef>& vhosts) {
    const BindingEnds ends = ends_of_path(call);
    if (call.names.size() > 1 && !find_ends(call, *vhosts[0], ends, missing)) return;
    const auto rows = call.share<BindingRows>();
    const auto add = [&call, rows, bytes = std::make_shared<std::uint64_t>()](const BindingView& it) {
      *bytes += sizeof(BindingRow) + it.source.size() + it.destination.size() + it.key.size() + it.arguments.size();
      if (call.count_memory(*bytes)) rows->push_back(row_of(it));
    };
    const auto add_implied = [ends, add](const std::string& vhost, std::string_view queue, const amqp::QueuePlace&) {
      if (const BindingView it{vhost, "", queue, queue, ""}; ends.fit(it)) add(it);
    };
    const bool has_implied = ends.source.value_or("").empty() && ends.to_exchange != true;
    walk_queues(call, has_implied ? vhosts : std::vector<VhostRef>(), add_implied,
                [=, &call] { walk_bindings(call, vhosts, ends, add, [rows, then] { then(rows); }); });
  });
}

void list_bindings(AdminCall& call) {
  gather_bindings(call, say_missing, [&call](const std::shared_ptr<BindingRows>& rows) {
    answer_listing(call, {rows->size(),
                          [rows](std::size_t i) {
                            return std::pair<std::string_view, std::string_view>((*rows)[i].vhost, (*rows)[i].source);
                          },
                          [rows](std::size_t i) { return binding_json((*rows)[i]); }});
  });
}

/// The one that the path names; people give the bare routing key, too.
void with_binding(AdminCall& call, SayMissing missing, const std::function<void(const BindingRow&)>& then) {
  gather_bindings(call, missing, [&call, missing, then](const std::shared_ptr<BindingRows>& rows) {
    const auto found = std::make_shared<const BindingRow*>();
    call.elsewhere(
        [rows, found, said = call.names[3]] {
          for (const BindingRow& row : *rows)
            if (properties_key(row.key, row.arguments) == said || (!*found && row.arguments.empty() && row.key == said))
              *found = &row;
        },
        [&call, missing, then, found] { *found ? then(**found) : missing(call); });
  });
}

void show_binding(AdminCall& call) {
  with_binding(call, say_missing, [&call](const BindingRow& row) { answer_columns(call, binding_json(row)); });
}

void delete_binding(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, const amqp::VhostView& vhost) {
    const BindingEnds ends = ends_of_path(call);
    // Who may only look is told so, whatever there is.
    if (!call.allow(Verb::write, {*ends.to_exchange ? Kind::exchange : Kind::queue, call.names[2], vhost.name()}))
      return;
    with_binding(call, say_missing_for_good, [&call, &access](const BindingRow& row) {
      define(call, access,
             amqp::DropBinding{row.vhost, row.to_exchange, row.source, row.destination, row.key,
                               Bytes::copy(row.arguments)},
             [&call] { call.answer(Json(), 204); });
    });
  });
}

void post_binding(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, const amqp::VhostView& vhost) {
    const BindingEnds ends = ends_of_path(call);
    const auto arguments = arguments_of(call);
    if (!arguments) return;
    const amqp::DefineBinding request{
        vhost.name(), *ends.to_exchange, *ends.source, *ends.destination, call.given.text("routing_key"), *arguments};
    if (request.key.size() > UINT8_MAX) return call.invalid("a routing key must be at most 255 bytes");
    define(call, access, request, [&call, request] {
      const std::string key = properties_key(request.key, amqp::in_order(amqp::Table(request.arguments.view())));
      call.answer(
          {.status = 201, .body = {}, .allow = {}, .location = escaped(request.destination) + '/' + escaped(key)});
    });
  });
}

constexpr AdminRoute kBindingRoutes[] = {
    {"GET", "/api/v1/bindings", kLogIn, task<page_bindings>},
    {"GET", "/api/bindings", kLogIn, task<list_bindings>},
    {"GET", "/api/bindings/*", kLogIn, task<list_bindings>},
    {"GET", "/api/queues/*/*/bindings", kLogIn, task<list_bindings>},
    {"GET", "/api/exchanges/*/*/bindings/source", kLogIn, task<list_bindings>},
    {"GET", "/api/exchanges/*/*/bindings/destination", kLogIn, task<list_bindings>},
    {"GET", "/api/bindings/*/e/*/q/*", kLogIn, task<list_bindings>},
    {"POST", "/api/bindings/*/e/*/q/*", kLogIn, task<post_binding>, AdminRoute::Body::optional},
    {"GET", "/api/bindings/*/e/*/q/*/*", kLogIn, task<show_binding>},
    {"DELETE", "/api/bindings/*/e/*/q/*/*", kLogIn, task<delete_binding>},
    {"GET", "/api/bindings/*/e/*/e/*", kLogIn, task<list_bindings>},
    {"POST", "/api/bindings/*/e/*/e/*", kLogIn, task<post_binding>, AdminRoute::Body::optional},
    {"GET", "/api/bindings/*/e/*/e/*/*", kLogIn, task<show_binding>},
    {"DELETE", "/api/bindings/*/e/*/e/*/*", kLogIn, task<delete_binding>},
};

}  // namespace

std::span<const AdminRoute> binding_routes() {
  return kBindingRoutes;
}

}  // namespace braid
