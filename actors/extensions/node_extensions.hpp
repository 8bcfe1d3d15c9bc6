// Braid, Apache-2.0.
//
// The extensions of one node: loads what its settings name, starts their instances, and hands them their connections.
#pragma once

#include "actors/access/services.hpp"
#include "actors/door/caller.hpp"
#include "actors/extensions/admin_requests.hpp"
#include "actors/hooks/hooks.hpp"

namespace braid {

class Door;
class ExtensionSupervisor;

class NodeExtensions {
 public:
  struct OfLoop {
    Services& services;
    Door& door;
    AskAdmin ask_admin;
  };
  /// Before the loops run; it outlives their turning. Instances start before anything else happens on their loop.
  NodeExtensions(ExtensionList extensions, std::vector<OfLoop> loops);
  ~NodeExtensions();

  /// On that loop, before clients come. The error is a sentence: one could not start, or its listener has nobody.
  /// Once the last loop has passed, extensions that fail are restarted.
  Outcome<std::string> check_started(std::size_t loop);
  /// For the listener of that name. The caller needs `protocol_name`, which is null when nobody serves there.
  const char* protocol_name(std::size_t loop, std::string_view listener) const;
  void accept(std::size_t loop, std::string_view listener, Caller caller, std::unique_ptr<Stream> stream);
  /// On that loop. Instances that have worked for the leader of shard 0 start again, as on any other node.
  void give_up_shards(std::size_t loop);
  /// On that loop: shards end, since their logs will.
  void stop(std::size_t loop);

 private:
  struct Home;
  const ExtensionList extensions_;
  std::vector<std::unique_ptr<Home>> homes_;  ///< by loop
  std::map<const Extension*, std::unique_ptr<ExtensionSupervisor>> supervisors_;
};

}  // namespace braid
