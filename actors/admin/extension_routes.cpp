// Braid, Apache-2.0.
#include "actors/admin/extension_routes.hpp"

#include <braid/built_in.hpp>
#include "actors/access/extension_calls.hpp"
#include "actors/admin/routes.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/metrics/prometheus_text.hpp"
#include "codecs/http/request_parser.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

ExtensionList extensions_of(const Hooks* hooks) {
  ExtensionList all = hooks ? hooks->extensions() : ExtensionList();
  std::erase_if(all, [](const auto& each) { return each->is_service; });
  return all;
}

Json extension_json(const Extension& it) {
  const ExtensionCode& code = it.code();
  Json::Array places, settings;
  if (code.on_each_loop) places.push_back("each loop");
  if (code.on_each_node) places.push_back("each node");
  if (code.at_each_shard) places.push_back("each shard");
  if (code.actors) places.push_back("actors");
  if (code.assign) places.push_back("assignor");
  for (const auto& [key, value, about] : code.settings)
    settings.push_back(Json::Object{{"setting", key}, {"value", value}, {"says", about}});
  return Json::Object{{"name", it.name},
                      {"state", it.is_disabled    ? "disabled"
                                : it.is_stopped() ? "stopped"
                                                  : "running"},
                      {"runs", std::move(places)},
                      {"from", code.origin},
                      {"about", code.about},
                      {"why", it.why_stopped()},
                      {"supervision", code.is_supervised ? "restart" : "stop"},
                      {"restarts", count_json(it.restarts)},
                      {"dead_letters", count_json(it.dead_letters)},
                      {"settings", std::move(settings)}};
}

template <bool reloads>
void restart_extension(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const LoopServices& services = request.caller->loop_services();
  const ExtensionList all = extensions_of(services.hooks);
  const auto found = std::ranges::find(all, request.names.front(), &Extension::name);
  if (found == all.end())
    return reply(error_response(404, "unknown_extension", "this node has no extension " + request.names.front(),
                                "`braid extension list` shows them"));
  if ((*found)->is_built_in)
    return reply(error_response(409, "built_in", "a built-in extension restarts only with its node"));
  const auto answer = [&home = services.loop, extension = *found, reply](std::optional<std::string> failure) {
    home.post([extension, reply, failure = std::move(failure)] {
      reply(failure ? error_response(409, reloads ? "not_reloaded" : "not_restarted", *failure)
                    : AdminResponse{200, extension_json(*extension), {}});
    });
  };
  services.hooks->restart(**found, reloads, answer);
}

/// With their settings, which may be secrets.
void list_extensions(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  Json::Array all;
  for (const auto& each : extensions_of(request.caller->loop_services().hooks)) all.push_back(extension_json(*each));
  reply({200, Json::Object{{"interface", std::int64_t{ext::kVersion}}, {"extensions", std::move(all)}}, {}});
}

AdminResponse response_of(ext::Response given) {
  if (given.status < 200 || given.status > 599)
    return error_response(500, "extension_failed", "the extension returned an invalid status");
  return {given.status,
          Json(),
          {},
          std::move(given.body),
          given.is_json ? "application/json" : "text/plain; charset=utf-8"};
}

void audit_definitions(Caller& caller, const Json& answer) {
  if (answer.find("name")) caller.note_change("created connector " + answer.text("name"));
  for (const auto& [list, kind] : {std::pair{"connectors", " connector "}, {"rules", " rule "}})
    for (const Json& each : answer.items(list))
      if (each.text("result") != "unchanged") caller.note_change(each.text("result") + kind + each.text("name"));
}

void ask_extension(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  auto& services = static_cast<LogServices&>(request.caller->loop_services());
  const std::string& path = request.names.front();
  const std::string name = path.substr(0, path.find('/'));
  std::optional<std::size_t> shard;
  if (const auto said = request.query.find("shard"); said != request.query.end())
    shard = static_cast<std::size_t>(parse_integer(said->second).value_or(-1));
  const bool is_of_anybody = request.route->need.of == Need::Of::login;
  if (is_of_anybody) shard.reset();
  std::optional<Extension::Responder> responder;
  const Extension* with_shard = nullptr;
  for (const auto& each : extensions_of(services.hooks))
    if (each->name == name && !each->is_disabled && (!is_of_anybody || each->code().takes_requests_of_all)) {
      responder = each->find_responder(services.loop.index().value, shard);
      if (each->code().at_each_shard && shard.value_or(0) < each->code().shards) with_shard = each.get();
    }
  if (!responder && !with_shard)
    return reply(error_response(404, "not_found", "no extension of that name answers here now",
                                "GET /api/v1/extensions lists them"));
  const std::string* body = request.body->get<std::string>();
  ext::Request asked{std::string(request.route->method), path.substr(name.size()), request.query,
                     body ? *body : std::string(), request.rights.principal().name};
  for (const auto& [field, value] : request.head->fields)
    if (field != "authorization" && field != "cookie") asked.headers.emplace(field, value);
  asked.is_of_anybody = is_of_anybody;
  if (!is_of_anybody && !request.rights.decide(Verb::alter, kCluster)) asked.headers[ext::kRestrictedHeader] = "true";
  add_sender_rights(asked, request.rights, request.caller->is_unlimited(), services.settings);
  // Other requests name what they change in their path, which is audited already.
  const bool defines = asked.method == "POST" &&
                       (path == "connect/v1/apply" || path == "rules/v1/apply" || path == "connect/connectors");
  const auto auditor = defines ? std::make_shared<Caller>(request.caller->deputy()) : nullptr;
  const auto respond = [&home = services.loop, reply, auditor](std::optional<ext::Response> response) {
    home.post([reply, auditor, response = std::move(response)] {
      if (!response)
        return reply(
            error_response(503, "unavailable", "the extension's shard is not accepting requests now", "try again"));
      if (auditor && response->status < 300) audit_definitions(*auditor, parse_json(response->body).value_or({}));
      reply(response_of(*response));
    });
  };
  if (!responder) return ask_extension_shard(services, *with_shard, shard.value_or(0), std::move(asked), respond);
  responder->loop->post([answer = responder->answer, asked = std::move(asked), respond] { answer(asked, respond); });
}

template <class Figure>
void begin_family(PrometheusText& text, const Extension& owner, const Figure& figure) {
  const std::string subject = owner.is_service ? "" : owner.name + '_';
  text.family(fmt::format("braid_extension_{}{}{}", subject, figure.what, figure.is_counter ? "_total" : ""),
              figure.is_counter ? "counter" : "gauge", figure.about.substr(0, figure.about.find_first_of("\\\n")));
}

void add_labelled_figures(PrometheusText& text, const Extension& owner) {
  std::string family;
  for (const Extension::LabelledFigure& figure : owner.labelled_figures()) {
    const auto value = figure.value.lock();
    if (!value) continue;
    if (std::exchange(family, figure.what) != figure.what) begin_family(text, owner, figure);
    std::string labels;
    for (const auto& [name, said] : figure.labels) labels += (labels.empty() ? "" : ",") + metric_label(name, said);
    text.written_sample(fmt::format("{{{}}} {}", labels, value->load()));
  }
}

constexpr AdminRoute kExtensionRoutes[] = {
    {"GET", "/api/v1/extensions", kAdminister, list_extensions},
    {"POST", "/api/v1/extensions/*/restart", kAdminister, restart_extension<false>},
    {"POST", "/api/v1/extensions/*/reload", kAdminister, restart_extension<true>},
};

/// The test of a rule changes nothing, and sees only the message that comes with it.
constexpr AdminRoute kRuleTestRoute{"POST", "/ext/rules/v1/test", kLookAtCluster, ask_extension,
                                    AdminRoute::Body::optional};

constexpr AdminRoute kRoutesToExtensions[] = {
    {"GET", "/ext/*", kLookAtCluster, ask_extension},
    {"POST", "/ext/*", kAdminister, ask_extension, AdminRoute::Body::optional},
    {"PUT", "/ext/*", kAdminister, ask_extension, AdminRoute::Body::optional},
    {"PATCH", "/ext/*", kAdminister, ask_extension, AdminRoute::Body::optional},
    {"DELETE", "/ext/*", kAdminister, ask_extension},
    {"POST", "/in/*", kLogIn, ask_extension, AdminRoute::Body::optional, AdminRoute::kMessageBodyBytes},
    {"PUT", "/in/*", kLogIn, ask_extension, AdminRoute::Body::optional, AdminRoute::kMessageBodyBytes},
};

}  // namespace

std::span<const AdminRoute> extension_routes() {
  return kExtensionRoutes;
}

const AdminRoute* route_to_extension(std::string_view method, std::string_view path) {
  if (method == kRuleTestRoute.method && path == kRuleTestRoute.path) return &kRuleTestRoute;
  for (const AdminRoute& route : kRoutesToExtensions)
    if (route.method == method && path.starts_with(route.path.substr(0, route.path.size() - 1))) return &route;
  return nullptr;
}

std::string extension_figures(const Hooks* hooks) {
  if (!hooks) return {};
  PrometheusText text;
  const auto of_all = [&](std::string_view name, std::string_view type, std::string_view help,
                          std::uint64_t (*value)(const Extension&)) {
    text.family(name, type, help);
    for (const auto& each : hooks->extensions()) text.sample(value(*each), metric_label("extension", each->name));
  };
  of_all("braid_extensions_stopped", "gauge",
         "1 while the extension is stopped because it threw an exception or was repeatedly slow",
         [](const Extension& it) -> std::uint64_t { return it.is_stopped(); });
  of_all("braid_extensions_dropped_total", "counter", "Messages that the extension's hooks dropped or withheld",
         [](const Extension& it) { return it.dropped.load(); });
  of_all("braid_extensions_refused_total", "counter", "Messages that the extension's hooks rejected",
         [](const Extension& it) { return it.refused.load(); });
  of_all("braid_extensions_slow_total", "counter", "Calls that took over 10 ms or were never answered",
         [](const Extension& it) { return it.slow_calls.load(); });
  of_all("braid_extensions_restarts_total", "counter", "Restarts of the extension, or of one of its shards",
         [](const Extension& it) { return it.restarts.load(); });
  of_all("braid_extensions_dead_letters_total", "counter", "Messages that went to the extension's dead-letter topic",
         [](const Extension& it) { return it.dead_letters.load(); });
  for (const auto& each : hooks->extensions())
    for (const ExtensionCode::Figure& figure : each->code().figures) {
      begin_family(text, *each, figure);
      text.written_sample(fmt::format(" {}", figure.value.load()));
    }
  for (const auto& each : hooks->extensions()) add_labelled_figures(text, *each);
  return text.take();
}

}  // namespace braid
