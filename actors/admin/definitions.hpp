// Braid, Apache-2.0.
//
// AMQP's definitions between the node and RabbitMQ's JSON. Hundreds of thousands of them are read and made in parts, a
// part a turn.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/access/services.hpp"
#include "actors/admin/admin_agent.hpp"
#include "actors/admin/admin_api.hpp"
#include "actors/vhosts/definitions/interface.hpp"

namespace braid {

AdminError error_of(const amqp::TopologyError& refused);

VhostInfo info_of(const amqp::DefineVhost& vhost);
PolicyInfo info_of(const amqp::DefinePolicy& policy);
/// The error is a sentence.
Result<amqp::DefineVhost, std::string> vhost_request(const VhostInfo& vhost);
Result<amqp::DefinePolicy, std::string> policy_request(const PolicyInfo& policy);

void export_definitions(AdminAgent* self, Services& services, std::optional<std::string> vhost, AdminReply<Json> reply);
void import_definitions(AdminAgent* self, Services& services, std::shared_ptr<const Json> definitions,
                        std::optional<std::string> vhost, AdminReply<std::vector<std::string>> reply);

}  // namespace braid
