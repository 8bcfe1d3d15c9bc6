// Braid, Apache-2.0.
//
// Where the catalog's service has its commands applied: in the node's own store, or through Raft (replica/). Queueing,
// limits, answers and directories are the service's, and the same for both. All on the service's loop.
#pragma once

#include <functional>

#include "cluster/catalog_update.hpp"
#include "model/bytes.hpp"

namespace braid {

inline ApplyResult refused_command(Errc error, std::string reason) {
  ApplyResult result;
  result.error = error;
  result.reason = std::move(reason);
  return result;
}

class CatalogBackend {
 public:
  /// Calls `seen` when every directory has this update and all before it.
  using Publish = std::function<void(CatalogUpdate update, std::function<void()> seen)>;
  using Answer = std::function<void(std::vector<ApplyResult>)>;

  virtual ~CatalogBackend() = default;
  virtual void open(Publish publish) = 0;
  /// One batch at a time. A result for each command, when what they changed is seen.
  virtual void apply(std::vector<Bytes> commands, Answer answer) = 0;
  /// Answers with one result when every node has applied what this one has. Any number of these may be open.
  virtual void await_all_nodes(Answer answer) { answer({ApplyResult{}}); }
  /// Not while a batch runs; possibly again when it is closed.
  virtual void close(std::function<void()> closed) = 0;
};

}  // namespace braid
