// Braid, Apache-2.0.
#include "actors/admin/topic_page.hpp"

#include "actors/admin/routes.hpp"
#include "actors/admin/stalled_shards.hpp"
#include "actors/log/client_topics.hpp"
#include "model/tenant.hpp"

namespace braid {

void walk_topics(AdminAgent* self, const security::Rights& rights,
                 std::function<void(std::string_view, const TopicRef&)> visit, AdminAgent::Then done) {
  self->in_parts(
      [self, rights, visit = std::move(visit), next = std::size_t{0}]() mutable {
        const std::vector<TopicRef>& places = self->services.directory.places();
        for (std::size_t left = AdminAgent::kPerStep; left > 0 && next < places.size(); --left) {
          const TopicRef& topic = places[next++];
          if (!topic || !is_for_clients(*topic)) continue;
          const auto said = name_within(rights.principal().tenant, topic->name);
          if (said && rights.decide(Verb::describe, {Kind::topic, *said})) visit(*said, topic);
        }
        return next < places.size();
      },
      std::move(done));
}

void page_topics(AdminAgent* self, const security::Rights& rights, const PageWish& wish, bool with_figures,
                 AdminReply<TopicPage> reply) {
  struct Work {
    explicit Work(const PageWish& page_wish) : pager(page_wish) {}
    Pager<TopicRef> pager;
    TopicPage page;
    std::vector<AdminAgent::LogFigures> logs;
  };
  const auto work = std::make_shared<Work>(wish);
  // A topic does not change while somebody has it, and a page may have ten thousand.
  const auto describe = [work, with_figures] {
    work->page = {{}, work->pager.total, work->pager.next()};
    for (const auto& [said, topic] : std::exchange(work->pager.things, {})) {
      work->page.topics.emplace_back(info_of(*topic)).name = said;
      if (!with_figures) continue;
      for (const PartitionPlacement& each : topic->partitions) work->logs.push_back({each.shard, each.id});
    }
  };
  const auto add_up = [self, work, reply, with_figures](const std::vector<AdminAgent::LogFigures>& logs) {
    auto log = logs.begin();
    for (TopicInfo& topic : work->page.topics) {
      if (!with_figures) break;
      topic.figures.emplace();
      for (std::int32_t i = 0; i < topic.partitions; ++i, ++log) {
        if (!log->is_known) topic.figures.reset();
        if (!topic.figures) continue;
        topic.figures->records += static_cast<std::uint64_t>(log->end.value - log->start.value);
        topic.figures->appended += static_cast<std::uint64_t>(log->end.value);
        topic.figures->bytes += log->bytes;
      }
    }
    const StalledShards stalled(*self);
    for (const AdminAgent::LogFigures& each : logs)
      if (!each.is_known)
        std::ranges::copy(stalled.find_silent(each.shard),
                          std::inserter(work->page.unanswered, work->page.unanswered.end()));
    reply(std::move(work->page));
  };
  walk_topics(
      self, rights,
      [work](std::string_view said, const TopicRef& topic) {
        if (topic->internal && !work->pager.wish.has_internal) return;
        if (work->pager.wish.matches(said)) work->pager.offer(said, [&] { return topic; });
      },
      [=] { self->elsewhere(describe, [=] { self->measure_logs(std::move(work->logs), add_up); }); });
}

}  // namespace braid
