// Braid, Apache-2.0.
//
// Lists, describes and removes persistent MQTT sessions, at the leaders of their shards.
#pragma once

#include <map>
#include <string>

#include "actors/admin/call/call.hpp"
#include "actors/sessions/session_calls.hpp"

namespace braid {

/// Answers the calls for the shards of the loop of `services`.
void serve_session_calls(const std::vector<Services*>& all, Services& services);

std::string_view said_client_id(std::string_view whole);

/// By whole client identifier.
using SessionMap = std::map<std::string, mqtt::SessionFacts>;

// Each of these fails the call if a shard's leader does not answer. The first two leave out shards without a quorum.

/// Unknown sessions are left out.
void describe_sessions(AdminCall& call, const std::vector<std::string>& ids, std::size_t most_filters,
                       const std::function<void(const std::shared_ptr<SessionMap>&)>& then);
void list_sessions(AdminCall& call, const mqtt::ListSessions& request,
                   const std::function<void(const mqtt::SessionsListed&)>& then);
void remove_session(AdminCall& call, const std::string& id,
                    const std::function<void(const mqtt::SessionRemoved&)>& then);

}  // namespace braid
