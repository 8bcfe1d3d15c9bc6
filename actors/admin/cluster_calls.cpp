// Braid, Apache-2.0.
#include "actors/admin/cluster_calls.hpp"

#include "actors/admin/call/amqp_clients.hpp"
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/call/stored_sessions.hpp"
#include "actors/admin/history/history_calls.hpp"
#include "actors/admin/upkeep/backup_calls.hpp"
#include "actors/admin/upkeep/step_watch.hpp"
#include "actors/admin/upkeep/subscribers.hpp"
#include "actors/admin/upkeep/tier_totals.hpp"
#include "actors/admin/usage/cluster_usage.hpp"

namespace braid {

void serve_admin_calls(const std::vector<Services*>& all, Services& services, NodeAdmin& admin) {
  serve_client_lists(all, services);
  serve_amqp_clients(all, services);
  serve_history(all, services, admin);
  serve_node_totals(all, services, admin);
  serve_session_calls(all, services);
  serve_step_watches(all, services);
  serve_subscribers(all, services);
  serve_tier_figures(all, services);
  serve_usage(all, services);
  serve_backup_calls(all, services);
}

}  // namespace braid
