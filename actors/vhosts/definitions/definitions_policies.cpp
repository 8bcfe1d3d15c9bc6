// Braid, Apache-2.0.
//
// Policies, and what follows from them. Names are matched here and nowhere else, some patterns a turn: when a queue or
// an exchange is declared, and all of them when a policy has changed. What applies to a name is a change like any
// other, which every loop gets. The rules of a queue are kept by its host as well, which is told when they are others
// now.
#include "actors/queues/delays.hpp"
#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "model/portion.hpp"
#include "persistence/queue/carrier.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {
constexpr std::size_t kMaxPolicies = 1000;
/// Bad patterns take a tenth of a millisecond each; names count as patterns.
constexpr unsigned kPatternsPerTurn = 32;
/// Queues that a host is asked about at a time.
constexpr std::size_t kQueuesPerQuestion = 256;
}  // namespace

void DefinitionsKeeper::define(const DefinePolicy& request, Promise<Defined> promise) {
  const auto refuse = [&promise](std::string text) {
    promise.deliver({TopologyError{ReplyCode::precondition_failed, std::move(text)}});
  };
  const auto view = directory().find(request.vhost);
  if (!view) return promise.deliver({no_vhost(request.vhost)});
  if (check_table(request.definition.view(), {})) return refuse("the definition is too large");
  const PolicyMap& there = view->policies(request.of_operator);
  if (!there.contains(request.name) && there.size() >= kMaxPolicies)
    return refuse("a vhost has at most " + std::to_string(kMaxPolicies) +
                  (request.of_operator ? " operator policies" : " policies"));
  if (auto full = check_memory("set", "policy", request.name, directory().find(request.vhost).get()))
    return promise.deliver({std::move(full)});
  if (auto full = check_room()) return promise.deliver({std::move(full)});
  DefinePolicy policy = request;
  policy.definition = request.definition.compact();
  if (auto refused = apply({policy})) return promise.deliver({std::move(refused)});
  next_.edits.push_back(amqp::store(policy));
  policies_changed(request.vhost, std::move(promise));
}

void DefinitionsKeeper::drop(const DropPolicy& request, Promise<Defined> promise) {
  DefinePolicy gone;
  gone.vhost = request.vhost;
  gone.name = request.name;
  gone.of_operator = request.of_operator;
  if (auto refused = directory().find(request.vhost) ? apply({request}) : Refusal(no_vhost(request.vhost)))
    return answer_later(std::move(promise), Defined{std::move(refused)}, amqp::store(gone).key);
  next_.edits.push_back(forget(amqp::store(gone)));
  policies_changed(request.vhost, std::move(promise));
}

void DefinitionsKeeper::policies_changed(const std::string& vhost, Promise<Defined> promise) {
  merged_rules_.clear();
  refresh_names(vhost, [this, held = std::make_shared<Promise<Defined>>(std::move(promise))](const Refresh& refresh) {
    // A queue may drop its backlog at once: by then all loops, and a successor, have to know where that goes.
    when_everywhere([this, held, changed = refresh.changed](bool) {
      change_queues(changed, [this, held] { answer_later(std::move(*held), Defined{}); });
    });
  });
}

// -- names ------------------------------------------------------------------------------------------------------------

void DefinitionsKeeper::find_policies(const std::string& vhost, const std::string& name, std::optional<QueueType> queue,
                                      std::function<void(const PolicySearch&)> found) {
  searches_.push_back({vhost, PolicySearch(name, queue), std::move(found)});
  if (!matching_) match_policies();
}

void DefinitionsKeeper::refresh_names(std::string vhost, std::function<void(const Refresh&)> finished) {
  refreshes_.push_back({std::move(vhost), std::move(finished)});
  if (!matching_) match_policies();
}

/// Who declares something goes before those that look through everything.
void DefinitionsKeeper::match_policies() {
  matching_ = true;
  unsigned patterns = kPatternsPerTurn;
  while (!searches_.empty() || !refreshes_.empty()) {
    bool is_done = true;
    if (!searches_.empty()) {
      OpenSearch& next = searches_.front();
      const auto view = directory().find(next.vhost);
      is_done = !view || next.search.go_on(*view, patterns);
      if (is_done) {
        const OpenSearch finished = std::move(next);
        searches_.pop_front();
        finished.found(finished.search);
      }
    } else {
      is_done = refresh_some(refreshes_.front(), patterns);
      if (is_done) {
        const Refresh finished = std::move(refreshes_.front());
        refreshes_.pop_front();
        finished.finished(finished);
      }
    }
    if (!is_done) return loop().post(guard([this] { match_policies(); }));
  }
  matching_ = false;
}

bool DefinitionsKeeper::refresh_some(Refresh& refresh, unsigned& patterns) {
  const auto view = directory().find(refresh.vhost);
  if (!view) return true;
  Vhost& topology = view->topology();
  for (; refresh.next_queue < view->queue_numbers(); ++refresh.next_queue) {
    const auto number = static_cast<QueueNumber>(refresh.next_queue);
    const QueuePlace& place = view->place(number);
    if (place.queue.value == 0 || place.exclusive_to == bridge_owner) continue;
    if (!search_name(refresh, *view, topology.queue_name(number), place.type, patterns)) return false;
    RulesRef rules = rules_of(*refresh.search);
    refresh.search.reset();
    if (rules == place.rules) continue;
    refresh.changed[place.loop].push_back(place.queue);
    apply({SetQueueRules{refresh.vhost, refresh.name, std::move(rules)}});
  }
  for (; refresh.next_exchange < topology.exchange_numbers(); ++refresh.next_exchange) {
    const auto number = static_cast<ExchangeNumber>(refresh.next_exchange);
    if (!topology.is_in_use(number)) continue;
    if (!search_name(refresh, *view, topology.exchange_name(number), std::nullopt, patterns)) return false;
    const std::string alternate = alternate_of(*refresh.search);
    refresh.search.reset();
    if (alternate != topology.default_alternate(number))
      apply({SetAlternateExchange{refresh.vhost, refresh.name, alternate}});
  }
  return true;
}

bool DefinitionsKeeper::search_name(Refresh& refresh, const VhostView& view, std::string_view name,
                                    std::optional<QueueType> queue, unsigned& patterns) {
  if (patterns == 0) return false;
  --patterns;
  if (!refresh.search || refresh.name != name) {  // the number may have got another name between two turns
    refresh.name = name;
    refresh.search.emplace(refresh.name, queue);
  }
  return refresh.search->go_on(view, patterns);
}

void DefinitionsKeeper::set_rules_anew(const std::string& vhost, const std::string& name, QueueType type) {
  find_policies(vhost, name, type, [this, vhost, name](const PolicySearch& search) {
    const auto view = directory().find(vhost);
    const QueuePlace* place = view ? view->find_queue(name) : nullptr;
    if (!place) return;
    const std::map<std::uint32_t, std::vector<QueueId>> queues{{place->loop, {place->queue}}};
    apply({SetQueueRules{vhost, name, rules_of(search)}});
    when_everywhere([this, queues](bool) { change_queues(queues, [] {}); });
  });
}

DefinitionsKeeper::RulesRef DefinitionsKeeper::rules_of(const PolicySearch& search) {
  const auto &policy = search.found(false), &of_operator = search.found(true);
  const bool of_stream = search.is_for_stream();
  if (policy && of_operator) {
    RulesRef& both = merged_rules_[{policy, of_operator, of_stream}];
    if (!both)
      both = std::make_shared<const PolicyRules>(merged(policy->rules(of_stream), of_operator->rules(of_stream)));
    return both;
  }
  const auto& one = policy ? policy : of_operator;
  return one ? RulesRef(one, &one->rules(of_stream)) : nullptr;
}

std::string DefinitionsKeeper::alternate_of(const PolicySearch& search) {
  return search.found() ? search.found()->rules().alternate_exchange.value_or("") : "";
}

// -- queues at their hosts --------------------------------------------------------------------------------------------

std::optional<QueueSettings> DefinitionsKeeper::wanted_settings(const QueueDescription& queue) const {
  if (queue.owner != QueueOwner::amqp || parse_delay_queue_name(queue.name)) return std::nullopt;
  const auto name = parse_host_name(queue.name);
  const auto definition = QueueDefinition::decode(queue.definition);
  const auto view = name ? directory().find(name->vhost) : nullptr;
  if (!view || !definition) return std::nullopt;
  if (name->queue == bridge_queue && name->vhost == default_vhost) return settings_of_carrier();
  const auto rules = check_queue(*definition, queue.name, false);
  const QueuePlace* place = view->find_queue(name->queue);
  if (!rules || !place) return std::nullopt;
  QueueSettings wanted = with_policy(*definition, rules->settings, place->rules ? *place->rules : PolicyRules{});
  // The host's own business.
  wanted.durable = queue.settings.durable;
  wanted.max_priority = queue.settings.max_priority;
  return wanted;
}

void DefinitionsKeeper::change_queues(const std::map<std::uint32_t, std::vector<QueueId>>& queues,
                                      std::function<void()> finished) {
  const auto missing = std::make_shared<std::size_t>(1);
  const auto one_less = [missing, finished = std::move(finished)] {
    if (--*missing == 0) finished();
  };
  for (const auto& [at, ids] : queues) {
    ++*missing;
    change_queues_at(at, std::make_shared<std::deque<QueueId>>(ids.begin(), ids.end()), one_less);
  }
  one_less();
}

void DefinitionsKeeper::change_queues_at(std::uint32_t at, const std::shared_ptr<std::deque<QueueId>>& queues,
                                         const std::function<void()>& finished) {
  if (queues->empty()) return finished();
  DescribeQueues some;
  for (; !queues->empty() && some.queues.size() < portion(kQueuesPerQuestion); queues->pop_front())
    some.queues.push_back(queues->front());
  const auto missing = std::make_shared<std::size_t>(1);
  const auto one_less = [this, at, queues, finished, missing] {
    if (--*missing == 0) change_queues_at(at, queues, finished);
  };
  const auto change = [this, at, missing, one_less](const QueuesDescribed& described) {
    for (const QueueDescription& queue : described.queues) {
      ++*missing;
      set_retention(queue, one_less);
      const auto wanted = wanted_settings(queue);
      if (!wanted || *wanted == queue.settings) continue;
      ++*missing;
      ask(
          this, services_.queue_host(at), ChangeQueue{queue.queue, *wanted},
          [one_less, text = queue.name](const QueueChanged& changed) {
            // In force nevertheless, and set right again at the next start.
            if (changed.error == QueueErrc::storage_failed)
              BRAID_LOG_LIMITED(error, "amqp", {}, "the new policy settings of queue {} could not be stored", text);
            one_less();
          },
          [one_less](const caf::error&) { one_less(); });
    }
    one_less();
  };
  ask(this, services_.queue_host(at), std::move(some), change, [one_less](const caf::error&) { one_less(); });
}

}  // namespace braid::amqp
