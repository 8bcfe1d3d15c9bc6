// Braid, Apache-2.0.
//
// Figures of the broker itself.
#include "actors/admin/data/figures.hpp"
#include "actors/admin/metrics_detail.hpp"
#include "actors/admin/routes.hpp"
#include "actors/admin/usage/quota_routes.hpp"
#include "actors/metrics/prometheus_text.hpp"

namespace braid {
namespace {

void metrics(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  api.metrics([reply = std::move(reply)](Result<std::string, AdminError> text) {
    if (!text) return reply(error_response(text.error()));
    reply({200, Json(), {}, std::move(*text), PrometheusText::kContentType});
  });
}

/// There may be very many.
template <class Found>
AdminResponse figures(Found found) {
  AdminResponse response;
  response.text_type = PrometheusText::kContentType;
  response.make_body = [found = std::move(found)](AdminResponse& made) { made.text = exposition(found); };
  return response;
}

void detail(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto topic = request.query.find("topic"), group = request.query.find("group"), none = request.query.end();
  if ((topic != none) + (group != none) + request.query.count("queue") + request.query.count("tenant") != 1)
    return reply(error_response(400, "bad_request",
                                "expected one of ?topic=NAME, ?group=NAME, ?queue=NAME and ?tenant=NAME",
                                "* stands for all"));
  if (request.query.contains("tenant")) return task_of_any_node<tenant_metrics>(api, request, std::move(reply));
  if (request.query.contains("queue")) return shard_zero_task<figures_of_queues>(api, request, std::move(reply));
  if (topic != none && topic->second == "*") return shard_zero_task<figures_of_topics>(api, request, std::move(reply));
  const auto is_forbidden = [rights = request.rights](Kind kind, std::string_view name) {
    return rights.decide(Verb::describe, {kind, name}).is_forbidden();
  };
  if (topic != none && is_forbidden(Kind::topic, topic->second))
    return reply(error_response(403, "denied", "an ACL denies describing that topic"));
  if (topic != none)
    return api.describe_topic(topic->second, [reply](Result<TopicDescription, AdminError> found) {
      reply(found ? figures(std::move(*found)) : error_response(found.error()));
    });
  const bool all = group->second == "*";
  api.measure_lag(all ? std::nullopt : std::optional(group->second),
                  [reply, is_forbidden, all, name = group->second](Result<GroupLags, AdminError> found) {
                    if (!found) return reply(error_response(found.error()));
                    std::erase_if(*found, [&](const GroupLag& lag) {
                      return is_forbidden(Kind::group, lag.group) || is_forbidden(Kind::topic, lag.topic);
                    });
                    if (!all && found->empty())
                      return reply(error_response(404, "not_found", "the group '" + name + "' has committed nothing"));
                    reply(figures(std::move(*found)));
                  });
}

constexpr AdminRoute kNodeRoutes[] = {
    {"GET", "/metrics", kLookAtCluster, metrics},
    {"GET", "/metrics/detail", kLookAtCluster, detail},
    {"GET", "/metrics/compat", kLookAtCluster, shard_zero_task<compatible_figures>},
};

}  // namespace

std::span<const AdminRoute> node_routes() {
  return kNodeRoutes;
}

}  // namespace braid
