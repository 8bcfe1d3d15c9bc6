// Braid, Apache-2.0.
//
// How a connection outlives its session on another node (actors/relay/README.md). While all is well the session
// briefs the entrance on what it would have to know, and an understudy there follows what the client says. When the
// entrance is cut off from the majority, the understudy steps in.
#pragma once

#include <map>
#include <string>

#include "actors/core/connection_gate.hpp"
#include "runtime/take_over.hpp"

namespace braid {

/// What a session has said last under each key. What they mean is its protocol's affair.
using Briefing = std::map<std::string, std::string, std::less<>>;
/// The key of the connection itself: nobody steps in without it.
inline constexpr std::string_view kConnectionKey = "";

/// The data node's end of a connection whose entrance has an understudy. Each write has to hold whole packets.
class BriefedStream : public TransferableStream {
 public:
  /// An empty value takes the key back.
  virtual void brief(std::string_view key, std::string_view value) = 0;
  /// There is too much to tell: nobody is to step in.
  virtual void give_up_briefing() = 0;
};

/// Null when there is nobody to brief.
inline BriefedStream* find_briefed(Stream& stream) {
  return stream.is_relayed() ? dynamic_cast<BriefedStream*>(&stream) : nullptr;
}

class Understudy {
 public:
  virtual ~Understudy() = default;

  struct Followed {
    std::size_t bytes = 0;         ///< that it is done with
    std::size_t wanted_bytes = 0;  ///< of the packet behind those, if that is known
  };
  /// What the client has sent, and the understudy was not done with.
  virtual Followed follow(std::string_view received, const Briefing& briefing) = 0;
  virtual std::size_t memory_bytes() const = 0;
  /// Goes on with the connection, in an actor that ends on DrainSession: its id. 0 if it cannot.
  virtual std::uint64_t step_in(const Briefing& briefing, std::unique_ptr<Stream> stream, Admission admission) = 0;
};

}  // namespace braid
