// Braid, Apache-2.0.
#include "actors/federation/dispatcher.hpp"

#include <algorithm>

namespace braid::federation {

Dispatcher::Dispatcher(const JobTable& table)
    : host_(table.host()), migration_(table, [this] {
        is_migrated_ = true;
        for (auto& [request, respond] : std::exchange(held_, {})) take(std::move(request), respond);
      }) {}

void Dispatcher::take(JobRequest request, const Respond& respond) {
  constexpr std::size_t kMaxWaiting = 256;
  if (held_.size() >= kMaxWaiting || (request.may_add() && adding_.size() >= kMaxWaiting))
    return respond({503, "too many requests are waiting; try again"});
  if (!is_migrated_) return void(held_.emplace_back(std::move(request), respond));
  if (request.action == "list") return list(request.kind, "list", respond);
  if (!request.may_add()) return pass_on(request, respond);
  adding_.emplace_back(std::move(request), respond);
  if (adding_.size() == 1) add_next();
}

void Dispatcher::add_next() {
  const Respond finish = [this](const ext::Response& answer) {
    adding_.front().second(answer);
    adding_.pop_front();
    if (!adding_.empty()) add_next();
  };
  list(adding_.front().first.kind, "definitions", [this, finish](const ext::Response& answer) {
    if (answer.status != 200) return finish(answer);
    JobRequest& request = adding_.front().first;
    const Json all = parse_json(answer.body).value_or({});
    for (const Json& each : all.items(facts_of(request.kind).plural))
      if (each.text("name") != request.name) request.others.push_back(each);
    pass_on(request, finish);
  });
}

void Dispatcher::pass_on(const JobRequest& request, const Respond& respond) {
  ask_shard(host_.instance.services, selector_of(scope_of(request.kind, request.name)), kJobsPath, request.encode(),
            host_.instance.guard(respond));
}

void Dispatcher::list(JobKind kind, const char* action, const Respond& respond) {
  const std::string plural(facts_of(kind).plural);
  gather(host_.instance.services, kJobsPath, JobRequest{kind, action}.encode(), plural,
         host_.instance.guard([plural, respond](const ext::Response& answer) {
           if (answer.status != 200) return respond(answer);
           const Json all = parse_json(answer.body, 64).value_or({});
           Json::Array items(all.items(plural).begin(), all.items(plural).end());
           std::ranges::sort(items, {}, [](const Json& each) { return each.text("name"); });
           respond(json_response(Json::Object{{plural, std::move(items)}}));
         }));
}

}  // namespace braid::federation
