// Braid, Apache-2.0.
//
// The object stores (actors/tier/): what they hold and cost, their check, and the restore of a lost cluster.
#include "actors/admin/call/call.hpp"
#include "actors/admin/upkeep/tier_totals.hpp"
#include "actors/tier/archive.hpp"

namespace braid {
namespace {

Json storage_json(const TierFigures& figures) {
  using It = TierFigures::Topic;
  constexpr std::pair<const char*, std::uint64_t It::*> kFigures[] = {{"objects", &It::objects},
                                                                      {"stored_bytes", &It::stored_bytes},
                                                                      {"waiting_bytes", &It::waiting_bytes},
                                                                      {"monthly_writes", &It::monthly_writes},
                                                                      {"monthly_reads", &It::monthly_reads},
                                                                      {"monthly_put_bytes", &It::monthly_put_bytes},
                                                                      {"monthly_got_bytes", &It::monthly_got_bytes}};
  Json::Array stores, topics;
  for (const TierFigures::Store& store : figures.stores)
    stores.push_back(Json::Object{{"name", store.name},
                                  {"failures", count_json(store.failures)},
                                  {"problem", store.problem.empty() ? Json() : Json(store.problem)}});
  for (const It& topic : figures.topics) {
    Json::Object shown{{"name", topic.name.empty() ? Json() : Json(topic.name)}};
    for (const auto& [name, figure] : kFigures) shown.emplace_back(name, count_json(topic.*figure));
    topics.push_back(std::move(shown));
  }
  return Json::Object{{"stores", std::move(stores)},
                      {"topics", std::move(topics)},
                      {"cache_bytes", count_json(figures.cache_bytes)},
                      {"loose_objects", count_json(figures.loose_objects)}};
}

void show_storage(AdminCall& call) {
  add_up_tier_figures(call, [&call](TierFigures figures) {
    call.answer(made_elsewhere([all = std::move(figures)] { return storage_json(all); }));
  });
}

/// One after the other, and to its end whether or not anybody still waits.
void run_storage_job(AdminCall& call, std::function<tier::Report(tier::Archive&)> job) {
  const auto report = std::make_shared<tier::Report>(Json());
  const auto answer = call.guard(
      [&call, report] { *report ? call.answer(std::move(**report)) : call.fail(503, "unavailable", report->error()); });
  tier::Archive& archive = *call.services.archive;
  archive.run(tier::Archive::Work::job, [&archive, &loop = call.loop(), job = std::move(job), report, answer] {
    *report = job(archive);
    loop.post(answer);
  });
}

void check_storage(AdminCall& call) {
  const bool mends = call.given.flag("repair") || call.given.flag("mend");
  if (call.services.archive) return run_storage_job(call, [mends](tier::Archive& it) { return it.check(mends); });
  call.answer(Json::Object{{"objects", 0}, {"bytes", 0}, {"found", 0}, {"mended", mends}, {"findings", Json::Array()}});
}

void restore_from_storage(AdminCall& call) {
  const std::string store = call.given.text("store");
  if (!call.services.archive || std::ranges::count(call.services.archive->stores.names(), store) == 0)
    return call.fail(404, "not_found", "tier.stores has no store '" + store + "'");
  run_storage_job(call, [store, folder = call.given.text("folder"), is_dry_run = call.given.flag("dry_run")](
                            tier::Archive& it) { return it.restore(store, folder, is_dry_run); });
}

constexpr AdminRoute kStorageRoutes[] = {
    {"GET", "/api/v1/storage", kLookAtCluster, task_of_any_node<show_storage>},
    {"POST", "/api/v1/storage/check", kAdminister, task_of_any_node<check_storage>, AdminRoute::Body::optional},
    at_shard_zero({"POST", "/api/v1/storage/restore", kAdminister, shard_zero_task<restore_from_storage>,
                   AdminRoute::Body::needed}),
};

}  // namespace

std::span<const AdminRoute> storage_routes() {
  return kStorageRoutes;
}

}  // namespace braid
