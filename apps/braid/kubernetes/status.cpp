// Braid, Apache-2.0.
#include "apps/braid/kubernetes/status.hpp"

#include <algorithm>

#include "apps/braid/call.hpp"
#include "config/units.hpp"

namespace braid::cli::kubernetes {

void Pass::log(const Json& object, const std::string& text) const {
  print_table(out,
              {{format_moment(wall_clock_ms()) + ' ' + object.text("kind") + '/' + name_of(object) + ": " + text}});
  out.flush();
}

void Pass::report(const ObjectType& type, const Json& object, const Readiness& readiness, Json::Object fields) const {
  const Json &before = condition_of(object, "Ready"), &generation = field(object, "metadata.generation");
  const std::string status = readiness.reason == kReconciled ? "True" : "False";
  const bool is_news = before.text("reason") != readiness.reason || before.text("message") != readiness.message;
  fields.emplace_back("observedGeneration", generation);
  const auto is_stored = [&](const Json::Member& each) { return field(object, "status." + each.first) == each.second; };
  if (!is_news && std::ranges::all_of(fields, is_stored)) return;
  const std::string since = before.text("status") == status ? before.text("lastTransitionTime")
                                                            : format_moment(wall_clock_ms() / 1000 * 1000);
  fields.emplace_back("conditions", Json::Array{Json::Object{{"type", "Ready"},
                                                             {"status", status},
                                                             {"reason", readiness.reason},
                                                             {"message", readiness.message},
                                                             {"observedGeneration", generation},
                                                             {"lastTransitionTime", since}}});
  api.patch(type, name_of(object) + "/status", Json::Object{{"status", std::move(fields)}});
  if (is_news) log(object, readiness.reason + ": " + readiness.message);
}

}  // namespace braid::cli::kubernetes
