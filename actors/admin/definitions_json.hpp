// Braid, Apache-2.0.
//
// Virtual hosts and policies as RabbitMQ's management API writes them, in its bodies and in its exports.
#pragma once

#include <string>

#include "actors/admin/admin_api.hpp"
#include "config/json.hpp"

namespace braid {

Json to_json_object(const VhostInfo& vhost);
Json to_json_object(const PolicyInfo& policy);

/// What is said of one whose name is known; the error is a sentence.
Result<VhostInfo, std::string> read_vhost(const Json& body, const std::string& name);
Result<PolicyInfo, std::string> read_policy(const Json& body, const std::string& vhost, const std::string& name,
                                            bool of_operator);

}  // namespace braid
