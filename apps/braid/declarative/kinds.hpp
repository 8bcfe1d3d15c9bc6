// Braid, Apache-2.0.
//
// The kinds of resources, by the files that define them. A new kind also needs a place in `kinds()`.
#pragma once

#include "apps/braid/declarative/resource.hpp"
#include "model/reserved_topics.hpp"

namespace braid::cli::declarative {

// topic_kinds.cpp
const Kind& topic_kind();
const Kind& schema_kind();
// amqp_kinds.cpp
const Kind& vhost_kind();
const Kind& exchange_kind();
const Kind& queue_kind();
const Kind& binding_kind();
const Kind& policy_kind();
// access_kinds.cpp
const Kind& user_kind();
const Kind& acl_kind();
const Kind& quota_kind();
// setting_kind.cpp
const Kind& setting_kind();
/// Returns the value that a declared setting gets, with its secrets.
std::string whole_value(const Resource& setting);
// broker_kinds.cpp
const Kind& connector_kind();
const Kind& rule_kind();
// link_kind.cpp
const Kind& link_kind();

}  // namespace braid::cli::declarative
