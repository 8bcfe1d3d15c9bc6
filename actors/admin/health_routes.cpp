// Braid, Apache-2.0.
//
// How the broker is, for supervisors, load balancers and people (actors/log/health/report.hpp): 200, or 503 with the
// problems;
// `?verbose` adds all checks.
#include "actors/admin/routes.hpp"

namespace braid {
namespace {

Json to_json_array(const std::vector<std::string>& texts) {
  Json::Array array;
  for (const std::string& text : texts) array.push_back(Json(text));
  return Json(std::move(array));
}

AdminResponse health_response(const HealthReport& report, bool verbose) {
  Json::Object body{{"status", Json(report.is_well() ? "ok" : "unhealthy")}};
  std::vector<std::string> problems;
  Json::Array checks;
  for (const HealthCheck& check : report.checks) {
    problems.insert(problems.end(), check.problems.begin(), check.problems.end());
    Json::Object entry{{"name", Json(check.name)}, {"status", Json(check.problems.empty() ? "ok" : "failed")}};
    if (!check.problems.empty()) entry.emplace_back("problems", to_json_array(check.problems));
    checks.push_back(Json(std::move(entry)));
  }
  if (!problems.empty()) body.emplace_back("problems", to_json_array(problems));
  if (verbose) body.emplace_back("checks", Json(std::move(checks)));
  return {report.is_well() ? 200 : 503, Json(std::move(body)), {}};
}

template <Probe Which>
void answer_probe(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const Probe probe = Which == Probe::ready && request.query.contains("in_sync") ? Probe::in_sync : Which;
  // Whether it is well is for anybody; the problems name topics and files.
  api.probe(probe, [reply = std::move(reply), verbose = request.query.contains("verbose"),
                    tells = request.rights.decide(Verb::describe, kCluster).allowed](const HealthReport& report) {
    AdminResponse response = health_response(report, verbose);
    if (!tells) response.body = Json::Object{{"status", response.body.text("status")}};
    reply(std::move(response));
  });
}

void accept_damage(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  api.accept_damage([reply = std::move(reply)](const Result<std::size_t, AdminError>& accepted) {
    if (!accepted) return reply(error_response(accepted.error()));
    reply({200, Json(Json::Object{{"accepted", Json(static_cast<std::int64_t>(*accepted))}}), {}});
  });
}

constexpr AdminRoute kHealthRoutes[] = {
    {"GET", "/livez", kNothing, answer_probe<Probe::live>},
    {"GET", "/readyz", kNothing, answer_probe<Probe::ready>},
    {"GET", "/healthz", kNothing, answer_probe<Probe::healthy>},
    {"POST", "/api/v1/health/accept", kAdminister, accept_damage, AdminRoute::Body::optional},
};

}  // namespace

std::span<const AdminRoute> health_routes() {
  return kHealthRoutes;
}

}  // namespace braid
