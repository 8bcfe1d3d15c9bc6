// Braid, Apache-2.0.
//
// What the node that coordinates a backup asks of the nodes that lead shards. It asks itself in the same way.
#pragma once

#include <map>

#include "actors/admin/call/all_nodes.hpp"

namespace braid::calls {

struct BackupRequest {
  enum class Step : std::uint8_t {
    probe,    ///< The node names the shards that it serves.
    pause,    ///< It does the same, and pauses its journals.
    hold,     ///< It opens its journals' files, lists them, and ends the pause.
    read,     ///< It sends a block of a file.
    keep,     ///< It goes on holding the files.
    release,  ///< It ends the pause, and closes the files.
  };
  Step step = Step::probe;
  std::string backup;
  std::string file = {};
  std::uint64_t block = 0;
  std::string unless = {};  ///< A block with this hash is not sent.
};

struct BackupReply {
  struct File {
    std::string name;
    std::uint64_t bytes = 0;
    std::int64_t changed_ns = 0;
  };
  std::string problem = {};  ///< It is empty if the step has succeeded.
  std::map<ShardId, LeaderEpoch> shards = {};
  std::vector<File> files = {};
  Bytes block = {};
};

template <>
struct CallOf<BackupRequest> : CallTraits<Kind::backup_request, BackupReply> {};

}  // namespace braid::calls

namespace braid {

void serve_backup_calls(const std::vector<Services*>& all, Services& services);

/// A node that does not answer in time gets a reply with a problem.
void ask_for_backup(AdminAgent& agent, NodeId node, const calls::BackupRequest& request, calls::Patience patience,
                    const TakeReply<calls::BackupRequest>& done);
/// Sends a step whose outcome does not matter.
void tell_for_backup(Services& services, NodeId node, const calls::BackupRequest& request);

}  // namespace braid
