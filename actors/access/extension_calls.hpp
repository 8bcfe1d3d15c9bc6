// Braid, Apache-2.0.
//
// Carries a request to an extension's shard, on whichever node that runs, or to its instances on the other nodes.
#pragma once

#include <braid/extension.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/log/calls/call.hpp"

namespace braid {
class Door;
class Extension;
namespace security {
class Rights;
}
}  // namespace braid

namespace braid::calls {

/// The node that has authenticated the sender vouches for this. The shard's node looks its ACLs up.
struct RequestSender {
  bool is_unlimited = false;
  std::string name, tenant, serial, address;
  std::vector<std::string> roles;
};
struct AskExtension {
  std::string extension;
  std::uint64_t shard = 0;
  std::string method, path, body, user;
  std::map<std::string, std::string> query, headers;
  bool is_of_anybody = false;
  std::optional<RequestSender> sender;
};
struct AskExtensionNode {
  std::string extension, method, path;
};
struct ExtensionAnswered {
  bool is_taken = false;  ///< Otherwise the shard does not run yet, and has not seen the request.
  std::int32_t status = 0;
  std::string body = {};
  bool is_json = false;
};

template <>
struct CallOf<AskExtension> : CallTraits<Kind::ask_extension, ExtensionAnswered> {};
template <>
struct CallOf<AskExtensionNode> : CallTraits<Kind::ask_extension_node, ExtensionAnswered> {};

}  // namespace braid::calls

namespace braid {

/// Sets `may_append` and `may_publish`. Only functions that were set in this way reach another node; others refuse
/// everything there. `is_unlimited` says that no ACL applies to the sender.
void add_sender_rights(ext::Request& request, const security::Rights& rights, bool is_unlimited,
                       const Settings& settings);

void serve_extension_requests(LogServices& services, const Door& door);

/// `respond` runs once, on any thread. It gets nothing if the shard does not run. In a cluster, the request waits a few
/// seconds for a shard that is moving.
void ask_extension_shard(LogServices& services, const Extension& extension, std::size_t shard, ext::Request request,
                         std::function<void(std::optional<ext::Response>)> respond);

/// Asks every other node that is not fenced. `done` runs in the context of `self`, with the answers that came in time.
void ask_extension_on_other_nodes(PinnedBase& self, LogServices& services, const calls::AskExtensionNode& request,
                                  const std::function<void(std::vector<ext::Response>)>& done);

}  // namespace braid
