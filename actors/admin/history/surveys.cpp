// Braid, Apache-2.0.
#include "actors/admin/history/surveys.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "actors/admin/group_lag.hpp"
#include "actors/admin/local_request.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "model/internal_topics.hpp"

namespace braid::history {
namespace {

constexpr std::size_t kGroupsPerStep = 20;
/// A group needs requests of its own, which cost about as much as measuring this many logs.
constexpr std::uint64_t kEffortPerGroup = 10;

/// The call keeps this until it ends.
struct Progress {
  AdminCall& call;
  std::shared_ptr<Ranking> ranking;
  SurveyDone done;
  Surveyed result = {};
  std::size_t next = 0;
  std::vector<VhostRef> vhosts = {};
  GroupList groups = {};
};

std::uint64_t to_count(Offset offset) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(offset.value, 0));
}

void offer_topic(Ranking& ranking, const Topic& topic, std::span<const AdminAgent::LogFigures> logs) {
  std::uint64_t appended = 0, records = 0, bytes = 0;
  for (const AdminAgent::LogFigures& log : logs) {
    if (!log.is_known) return;
    appended += to_count(log.end);
    records += to_count(log.end) - to_count(log.start);
    bytes += log.bytes;
  }
  ranking.offer({topic.name, ""}, 0, {appended, records, bytes});
}

void survey_topics(Progress& it) {
  const std::vector<TopicRef>& places = it.call.services.directory.places();
  if (it.next >= places.size()) return it.done(it.result);
  std::vector<TopicRef> topics;
  std::vector<AdminAgent::LogFigures> logs;
  for (std::size_t steps = 0; it.next < places.size() && steps + logs.size() < AdminAgent::kPerStep; ++steps) {
    const TopicRef& topic = places[it.next++];
    if (!topic || topic->internal) continue;
    topics.push_back(topic);
    for (const PartitionPlacement& partition : topic->partitions) logs.push_back({partition.shard, partition.id});
  }
  if (topics.empty()) return it.call.later([&it] { survey_topics(it); });
  it.result.effort += logs.size();
  it.call.measure_logs(std::move(logs), [&it, topics](const std::vector<AdminAgent::LogFigures>& measured) {
    std::span rest(measured);
    for (const TopicRef& topic : topics) {
      offer_topic(*it.ranking, *topic, rest.first(topic->partitions.size()));
      rest = rest.subspan(topic->partitions.size());
    }
    it.call.later([&it] { survey_topics(it); });
  });
}

void survey_queues(Progress& it) {
  if (it.vhosts.empty()) return it.done(it.result);
  const auto rows = std::make_shared<QueueRows>();
  for (std::size_t left = AdminAgent::kPerStep; left > 0 && !it.vhosts.empty(); --left) {
    amqp::VhostView& vhost = *it.vhosts.back();
    if (vhost.deleted() || it.next >= vhost.queue_numbers()) {
      it.vhosts.pop_back();
      it.next = 0;
    } else if (const auto number = static_cast<amqp::QueueNumber>(it.next++); is_for_clients(vhost.place(number))) {
      rows->push_back({vhost.name(), std::string(vhost.topology().queue_name(number)), vhost.place(number)});
    }
  }
  it.result.effort += rows->size();
  describe_queues(it.call, rows, true, [&it, rows] {
    for (const QueueRow& row : *rows) {
      if (row.is_down) continue;
      const std::uint64_t delivered = row.traffic[static_cast<std::size_t>(QueueTraffic::Event::delivered)].count;
      it.ranking->offer({row.name, row.vhost}, 0, {row.arrived, delivered, row.ready, row.unacknowledged});
      it.result.backlog += row.ready + row.unacknowledged;
    }
    it.call.later([&it] { survey_queues(it); });
  });
}

void offer_groups(Progress& it, const GroupLags& lags) {
  for (auto lag = lags.begin(); lag != lags.end();) {
    const std::string& group = lag->group;
    std::uint64_t partitions = 0, appended = 0, committed = 0, behind = 0;
    for (; lag != lags.end() && lag->group == group; ++lag) {
      partitions += lag->committed.value < 0 ? 1 : 2;  // A first commit is no rate either.
      appended += to_count(lag->end);
      committed += to_count(std::max(lag->committed, Offset(0)));
      behind += lag->records;
    }
    it.ranking->offer({group, ""}, partitions, {appended, committed, behind});
    it.result.backlog += behind;
  }
  it.result.effort += lags.size();
}

void survey_groups(Progress& it) {
  if (it.groups.empty()) return it.done(it.result);
  GroupList some;
  for (; some.size() < kGroupsPerStep && !it.groups.empty(); it.groups.pop_back())
    some.push_back(std::move(it.groups.back()));
  it.result.effort += kEffortPerGroup * some.size();
  measure_groups(&it.call, std::move(some), false, [&it](const Result<GroupLags, AdminError>& lags) {
    if (!lags) return it.call.fail(lags.error().code, lags.error().text);
    offer_groups(it, *lags);
    it.call.later([&it] { survey_groups(it); });
  });
}

void list_and_survey_groups(Progress& it) {
  list_groups(&it.call, [&it](Result<GroupList, AdminError> groups) {
    if (!groups) return it.call.fail(groups.error().code, groups.error().text);
    it.groups = std::move(*groups);
    survey_groups(it);
  });
}

void survey_connectors(Progress& it) {
  // A request would start the extension on a broker that has never had a connector.
  if (!it.call.services.directory.find(std::string(kExtensionTopics) + "connect")) return it.done(it.result);
  const auto offer = [&it](int, const Json& answer) {
    for (const Json& connector : answer.items("connectors")) {
      const auto count = [&](std::string_view name) {
        const Json* member = connector.find(name);
        const std::int64_t* value = member ? member->get<std::int64_t>() : nullptr;
        return value && *value > 0 ? static_cast<std::uint64_t>(*value) : 0;
      };
      it.ranking->offer({connector.text("name"), ""}, 0, {count("messages"), count("refused"), count("lag")});
      it.result.effort += kEffortPerGroup;
    }
    it.done(it.result);
  };
  run_local_request(it.call.services, it.call.node, it.call.caller.deputy(),
                    {"GET", {"ext", "connect", "v1", "connectors"}}, it.call.guard(offer));
}

}  // namespace

void survey(Scope scope, AdminCall& call, const std::shared_ptr<Ranking>& ranking, const SurveyDone& done) {
  Progress& progress = call.keep<Progress>(Progress{call, ranking, done});
  if (scope == Scope::topics) return survey_topics(progress);
  if (scope == Scope::groups) return list_and_survey_groups(progress);
  if (scope == Scope::connectors) return survey_connectors(progress);
  call.services.amqp.for_each(
      [&](const amqp::VhostView& vhost) { progress.vhosts.push_back(call.services.amqp.find(vhost.name())); });
  survey_queues(progress);
}

}  // namespace braid::history
