// Braid, Apache-2.0.
//
// The routes that show what tenants and users use, and RabbitMQ's routes for their limits.
#pragma once

#include <string>

#include "actors/admin/routes.hpp"

namespace braid {

/// For GET /metrics/detail?tenant=NAME.
void tenant_metrics(AdminCall& call);
/// Their part of the metrics reference.
std::string tenant_metrics_reference();

}  // namespace braid
