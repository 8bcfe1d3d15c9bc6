// Braid, Apache-2.0.
//
// The two requests that a shard with actors takes. They travel as requests to an extension's shard do, with methods
// that no HTTP client can send.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "actors/extensions/actors/letter.hpp"

namespace braid {

class ExtensionInstance;

/// The body has the sending shard, the number of the first letter, and letters. It may be sent any number of times.
inline constexpr const char* kMailMethod = "ACTOR-MAIL";
/// The body is one letter, and the response has the reply. It is sent once.
inline constexpr const char* kCallMethod = "ACTOR-CALL";

namespace actor_response {
inline constexpr int kCommitted = 200, kMalformed = 400, kSuperseded = 409, kGivenUp = 422, kMailboxFull = 429;
}

std::size_t shard_of_key(std::string_view key, std::size_t shards);
ext::Status deadline_passed();
ext::Status status_of_call(const std::optional<ext::Response>& response);

/// `done` runs in a later turn of the instance. It gets nothing if the shard does not run.
void ask_actor_shard(ExtensionInstance& instance, std::size_t shard, ext::Request request,
                     const std::function<void(const std::optional<ext::Response>&)>& done);

}  // namespace braid
