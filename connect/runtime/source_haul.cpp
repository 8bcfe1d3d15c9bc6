// Braid, Apache-2.0.
#include "connect/runtime/source_haul.hpp"

#include <chrono>
#include <thread>

#include "codecs/mqtt/topic.hpp"
#include "connect/runtime/answers.hpp"
#include "model/names.hpp"

namespace braid::connect {
namespace {

void route(Haul& haul, const Worker& worker, Item given, std::size_t call = 0) {
  const Plan& plan = *worker.plan;
  Haul::Routed routed{std::move(given), {}, {}, call};
  try {
    const ItemView view(routed.item);
    if (plan.filter && !plan.filter->is_true(view)) return void(++haul.filtered);
    if (plan.transform && routed.item.value) routed.transformed = plan.transform->text(view);
    routed.to = plan.to->text(view);
    if (plan.is_to_name ? !mqtt::valid_topic_name(routed.to) : !is_valid_topic_name(routed.to))
      throw Refused("'" + routed.to +
                    (plan.is_to_name ? "' is not a valid MQTT topic" : "' is not a valid topic name"));
  } catch (const Refused& refusal) {
    routed.refusal = worker.harmless(refusal.what());
    routed.is_refusal_final = true;
  }
  haul.bytes += sizeof routed + size_of(routed.item) + (routed.transformed ? routed.transformed->size() : 0);
  haul.items.push_back(std::move(routed));
}

}  // namespace

void Haul::fetch(Worker& worker) {
  const Options& options = worker.task.options;
  while (!worker.task.is_ending && !worker.fetches_no_more) {
    Source::Fetched fetched = worker.source->fetch(static_cast<std::size_t>(options.number("batch.count")),
                                                   static_cast<std::size_t>(options.number("batch.bytes")));
    const bool is_news = !fetched.items.empty() || (!fetched.position.empty() && fetched.position != position);
    if (!fetched.position.empty()) position = std::move(fetched.position);
    for (Item& each : fetched.items) route(*this, worker, std::move(each));
    can_wait = worker.source->can_wait();
    if (is_news || worker.notices.has_news()) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // for a driver that has not waited
  }
}

void Haul::take_calls(Worker& worker) {
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const std::size_t first = items.size();
    try {
      for (Item& each : worker.plan->preset->driver->take_call(worker.task, calls[i].call))
        route(*this, worker, std::move(each), i);
      // Its sender is there to be told, and may have no right to any topic.
      for (const Routed& each : std::span(items).subspan(first))
        if (!each.refusal.empty()) throw Refused(each.refusal);
      calls[i].answer = json_answer(Json::Object{{"stored", static_cast<std::int64_t>(items.size() - first)}});
      continue;
    } catch (const Refused& refusal) {
      calls[i].answer = problem(400, "bad_request", worker.harmless(refusal.what()));
    } catch (const Unproven& refusal) {
      calls[i].answer = problem(401, "not_authorized", worker.harmless(refusal.what()));
    }
    items.resize(first);
  }
}

void Haul::revive(Worker& worker, std::span<const ext::Record> dead_letters, std::int64_t until) {
  for (const ext::Record& each : dead_letters)
    if (auto item = each.offset < until ? revived(each, worker.plan->name) : std::nullopt)
      route(*this, worker, std::move(*item));
}

}  // namespace braid::connect
