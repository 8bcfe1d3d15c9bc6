// Braid, Apache-2.0.
//
// An MQTT connection at its entrance (actors/core/briefing.hpp). Who the client is and what it has subscribed to is
// told by its session. Where its packets begin and what its topic aliases mean has to be seen here, since the session
// may never get the last of them.
#pragma once

#include <unordered_map>

#include "actors/access/mqtt_access.hpp"
#include "actors/core/briefing.hpp"
#include "actors/mqtt/extensions/extensions.hpp"
#include "codecs/mqtt/decoder.hpp"

namespace braid::mqtt {

using TopicAliases = std::unordered_map<std::uint16_t, std::string>;

/// What was seen of a client.
struct Overheard {
  Decoder decoder;
  TopicAliases aliases = {};
  std::size_t alias_bytes = 0;
  bool has_pinged = false;
};

using OpenAccess = std::function<Access(const Stream&, Admission)>;
/// `extensions` and `listener` outlive it, and the session that it may become.
std::unique_ptr<Understudy> make_understudy(const LoopServices& services, OpenAccess open_access,
                                            Extensions& extensions, const NamedListener& listener);

}  // namespace braid::mqtt
