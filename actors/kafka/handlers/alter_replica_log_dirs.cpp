// Braid, Apache-2.0.
//
// AlterReplicaLogDirs: there is one directory, so a partition can be moved to where it is and nowhere else.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

void alter_replica_log_dirs(Session& session, const Call& call, AlterReplicaLogDirsRequest request) {
  const bool allowed = session.access().allow(Verb::alter, kCluster);
  in_slices(session,
            [&session, call, allowed, directories = std::move(request.dirs), d = std::size_t{0}, t = std::size_t{0},
             p = std::size_t{0}, response = AlterReplicaLogDirsResponse{}]() mutable -> Next {
              if (d == directories.size()) {
                respond_with(session, call, call.request_bytes / 4,
                             [answer = std::move(response)]() mutable { return std::move(answer); });
                return {.more = false};
              }
              const auto& [path, topics] = directories[d];
              if (t == topics.size()) {
                ++d;
                t = 0;
              } else if (p == topics[t].partitions.size()) {
                ++t;
                p = 0;
              } else {
                if (p == 0) response.results.push_back({topics[t].name, {}});
                const std::int32_t index = topics[t].partitions[p++];
                // It takes no rule of the topic, and without one does not tell whether there is such a topic.
                const OpenTopic known = session.access().open_topic(Verb::describe, topics[t].name.view());
                response.results.back().partitions.push_back(
                    {index, !allowed ? ErrorCode::cluster_authorization_failed
                            : path.view() != session.services().settings.storage.path ? ErrorCode::log_dir_not_found
                            : known.partition(index) || known.is_denied()             ? ErrorCode::none
                                                                                      : known.error()});
              }
              return {};
            });
}

}  // namespace braid::kafka
