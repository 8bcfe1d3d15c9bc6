// Braid, Apache-2.0.
//
// A hook runs on the node of its client's session, and what it sends has to be published on the data node. This call
// carries it to the same extension's instance there. It is sent once.
#pragma once

#include <braid/extension.hpp>
#include <functional>
#include <string>
#include <vector>

#include "actors/log/calls/call.hpp"

namespace braid {
class ExtensionAgent;
}

namespace braid::calls {

struct ForwardSends {
  struct Send {
    bool is_by_name = false;
    std::string topic;
    std::optional<std::string> key;
    std::string value;
    std::vector<std::string> headers;  ///< Names and values alternate.
    bool retain = false;
  };

  std::string extension;
  std::vector<Send> sends;
};

struct SendsForwarded {
  std::vector<ext::Status> statuses;  ///< One for each send.
};

template <>
struct CallOf<ForwardSends> : CallTraits<Kind::forward_sends, SendsForwarded> {};

}  // namespace braid::calls

namespace braid {

calls::ForwardSends::Send to_forwarded(ext::Outgoing message, bool is_by_name);
/// `find_instance` returns the loop's instance of the extension with that name, or null.
void serve_forwarded_sends(LogServices& services, std::function<ExtensionAgent*(std::string_view)> find_instance);

}  // namespace braid
