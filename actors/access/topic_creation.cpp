// Braid, Apache-2.0.
#include "actors/access/topic_creation.hpp"

#include <fmt/format.h>

namespace braid {

namespace {

void create_in(const CatalogActor* catalog, PinnedBase& self, kafka::Access& access, const std::string& name,
               std::int32_t partitions, bool is_compacted, const std::function<void(const std::string&)>& done) {
  const auto fail = [name, done](std::string_view why) {
    done(fmt::format("the topic '{}' does not exist, and cannot be created: {}", name, why));
  };
  if (!catalog) return fail("no ACL allows that");
  CreateTopics request;
  NewTopic& topic = request.topics.emplace_back();
  topic.name = access.whole_topic(name);
  topic.partitions = partitions;
  topic.owner = access.owner_key();
  if (is_compacted) topic.config = {{"cleanup.policy", "compact"}};
  const auto applied = [done, fail](const TopicsApplied& reply) {
    const Errc error = reply.topics.empty() ? reply.error : reply.topics.front().error;
    const std::string& reason = reply.topics.empty() ? reply.reason : reply.topics.front().reason;
    error == Errc::none || error == Errc::topic_exists ? done({}) : fail(reason.empty() ? to_string(error) : reason);
  };
  ask(self.caf_actor(), *catalog, std::move(request), applied,
      [fail](const caf::error&) { fail("the node is stopping"); });
}

}  // namespace

void create_topic(PinnedBase& self, kafka::Access& access, const std::string& name, std::int32_t partitions,
                  bool is_compacted, const std::function<void(const std::string&)>& done) {
  create_in(access.create_topic(name), self, access, name, partitions, is_compacted, done);
}

void create_topic_of_group(PinnedBase& self, kafka::Access& access, const std::string& group, const std::string& name,
                           const std::function<void(const std::string&)>& done) {
  create_in(access.change(Verb::read, {Kind::group, group}), self, access, name, 1, false, done);
}

}  // namespace braid
