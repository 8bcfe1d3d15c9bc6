// Braid, Apache-2.0.
#include "actors/admin/admin_agent.hpp"

#include "actors/admin/stalled_shards.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/look_at.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid {

AdminAgent::behavior_type AdminAgent::make_behavior() {
  return {
      [this](const Wake& wake) {
        if (on_wake) on_wake(wake);
      },
      [this](const Deliver& message) {
        if (on_deliver) on_deliver(message);
      },
      [this](const MessagesStored& message) {
        if (on_stored) on_stored(message);
      },
      // It takes single messages from queues, and never subscribes.
      [](const DeliverMessages&) {},
      [](const ConsumerCancelled&) {},
  };
}

void AdminAgent::later(Then work) {
  loop().post(guard(std::move(work)));
}

void AdminAgent::in_parts(std::function<bool()> step, Then then) {
  later([this, step = std::move(step), then = std::move(then)]() mutable {
    step() ? in_parts(std::move(step), std::move(then)) : then();
  });
}

struct AdminAgent::Round {
  std::vector<Services*> all;
  Loop& home;
  std::function<bool(Services&)> step;
  Then then;
  std::size_t at = 0;
};

void AdminAgent::on_every_loop(std::function<bool(Services&)> step, Then then) {
  step_on(std::make_shared<Round>(Round{all_, loop(), std::move(step), guard(std::move(then))}));
}

void AdminAgent::step_on(const std::shared_ptr<Round>& round) {
  if (round->at == round->all.size()) return round->home.post(std::exchange(round->then, nullptr));
  round->all[round->at]->loop.post([round] {
    if (!round->step(*round->all[round->at])) ++round->at;
    step_on(round);
  });
}

struct AdminAgent::Turns {
  std::size_t count;
  std::function<void(std::size_t, const Then&)> one;
  Then then;
  std::size_t next = 0;
};

void AdminAgent::one_by_one(std::size_t count, std::function<void(std::size_t, const Then&)> one, Then then) {
  take_turn(std::make_shared<Turns>(Turns{count, std::move(one), std::move(then)}));
}

void AdminAgent::take_turn(const std::shared_ptr<Turns>& turns) {
  if (turns->next == turns->count) return turns->then();
  turns->one(turns->next++, [this, turns] { later([this, turns] { take_turn(turns); }); });
}

void AdminAgent::elsewhere(Then work, Then then) {
  work_elsewhere(this, std::move(work), std::move(then));
}

void AdminAgent::measure_logs(std::vector<LogFigures> wanted, std::function<void(std::vector<LogFigures>&)> then) {
  constexpr std::int64_t kMeasureAgainMs = 20;
  const auto logs = std::make_shared<std::vector<LogFigures>>(std::move(wanted));
  if (logs->empty()) return then(*logs);
  const auto is_early = std::make_shared<bool>(false);
  on_every_loop(
      [logs, is_early, next = std::size_t{0}](Services& there) mutable {
        for (std::size_t left = kPerStep; left > 0 && next < logs->size(); --left) {
          LogFigures& log = (*logs)[next++];
          if (!there.has(log.shard)) continue;
          // Until the manifests are read a tiered log would seem to begin where the disks' part does.
          *is_early |= there.cold && there.has_partitions_of(log.shard) && !there.cold->is_loaded(log.shard) &&
                       !is_queue_partition(log.partition);
          const ShardLog& shard = there.log_of(log.shard);
          const LogState state = shard.state(log.partition);
          log.start = there.cold ? there.cold->log_start(log.partition, state.log_start) : state.log_start;
          log.end =
              is_queue_partition(log.partition) ? state.end : std::max(shard.committed_end(log.partition), log.start);
          log.bytes = state.bytes;
        }
        if (next < logs->size()) return true;
        next = 0;
        return false;
      },
      [this, logs, is_early, then = std::move(then)] {
        if (*is_early)
          return void(
              loop().after(kMeasureAgainMs, guard([this, logs, then] { measure_logs(std::move(*logs), then); })));
        one_by_one(
            !services.is_in_cluster ? 0 : logs->size() / kPerStep + 1,
            [=, this](std::size_t part, const Then& next) { measure_at_leaders(*logs, part, next); },
            [logs, then] { then(*logs); });
      });
}

void AdminAgent::measure_at_leaders(std::vector<LogFigures>& logs, std::size_t part, const Then& then) {
  std::map<ShardId, std::vector<LogFigures*>> by_shard;
  for (std::size_t i = part * kPerStep; i < std::min(logs.size(), (part + 1) * kPerStep); ++i)
    by_shard[logs[i].shard].push_back(&logs[i]);
  const StalledShards stalled(*this);
  for (const auto& [shard, of_shard] : by_shard)
    if (stalled.skip(shard))
      for (LogFigures* log : of_shard) *log = {.shard = shard, .partition = log->partition, .is_known = false};
  std::erase_if(by_shard, [](const auto& each) { return !each.second.front()->is_known; });
  if (by_shard.empty()) return then();
  const auto left = std::make_shared<std::size_t>(by_shard.size());
  for (const auto& [shard, of_shard] : by_shard) {
    calls::MeasureCommitted request;
    for (const LogFigures* log : of_shard) request.partitions.push_back(log->partition);
    calls::call(this, services, {shard}, request, kLookingPatience, [=, this, asked = of_shard](const auto& reply) {
      const bool is_known = reply && reply->logs.size() == asked.size();
      if (!is_known) note_unanswered(services.leader_of(asked.front()->shard));
      for (std::size_t i = 0; i < asked.size(); ++i) {
        const auto [start, end, bytes] = is_known ? reply->logs[i] : calls::CommittedMeasured::Log{};
        *asked[i] = {asked[i]->shard, asked[i]->partition, start, end, bytes, is_known};
      }
      if (--*left == 0) then();
    });
  }
}

}  // namespace braid
