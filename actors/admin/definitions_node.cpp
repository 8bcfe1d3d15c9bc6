// Braid, Apache-2.0.
//
// Virtual hosts and policies between the admin API and the requests that the definitions actor takes.
#include "actors/admin/amqp_table.hpp"
#include "actors/admin/definitions.hpp"
#include "actors/vhosts/definitions/policy.hpp"

namespace braid {

AdminError error_of(const amqp::TopologyError& refused) {
  return {refused.code == amqp::ReplyCode::internal_error ? Errc::unknown_outcome : Errc::invalid_setting,
          refused.text};
}

VhostInfo info_of(const amqp::DefineVhost& vhost) {
  return {vhost.name, vhost.description, vhost.tags, std::string(amqp::name_of(vhost.default_queue_type))};
}

PolicyInfo info_of(const amqp::DefinePolicy& policy) {
  PolicyInfo info{policy.vhost,    policy.name, policy.pattern,    std::string(amqp::name_of(policy.apply_to)),
                  policy.priority, {},          policy.of_operator};
  const Json definition = to_json_object(amqp::Table(policy.definition.view()));
  for (const auto& [name, value] : *definition.get<Json::Object>()) info.definition.emplace(name, value);
  return info;
}

Result<amqp::DefineVhost, std::string> vhost_request(const VhostInfo& vhost) {
  const auto type = amqp::queue_type(vhost.default_queue_type);
  if (!type)
    return Unexpected{"'default_queue_type': expected classic, quorum or stream, not '" + vhost.default_queue_type +
                      "'"};
  return amqp::DefineVhost{vhost.name, vhost.description, vhost.tags, *type};
}

Result<amqp::DefinePolicy, std::string> policy_request(const PolicyInfo& policy) {
  const auto target = amqp::policy_target(policy.apply_to);
  if (!target)
    return Unexpected{"'apply-to': expected queues, classic_queues, quorum_queues, streams, exchanges or all, not '" +
                      policy.apply_to + "'"};
  auto definition = to_table(Json(Json::Object(policy.definition.begin(), policy.definition.end())));
  if (!definition) return Unexpected{"'definition': " + definition.error()};
  return amqp::DefinePolicy{policy.vhost,           policy.name,       policy.pattern, *target, policy.priority,
                            std::move(*definition), policy.of_operator};
}

}  // namespace braid
