// Braid, Apache-2.0.
//
// `braid operator` and `braid pod-zone`, which run in Kubernetes pods. The operator lists instead of watching, and
// keeps no state between its passes but the time of the last resync.
#include <unistd.h>
#include <csignal>
#include <thread>

#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/kubernetes/resource_controller.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

constexpr std::int64_t kShortestIntervalMs = 100, kIntervalWhileChangingMs = 1000;

/// Returns true if a cluster is in the middle of a change.
bool run_pass(Call& call, bool resyncs) {
  kubernetes::Api api;
  const kubernetes::Pass pass{api, call.out};
  std::map<std::string, kubernetes::ClusterAccess> clusters;
  bool is_changing = false;
  for (const Json& cluster : api.list(kubernetes::kClusters)) try {
      if (kubernetes::is_terminating(cluster)) continue;
      // The entry exists even if the pass fails, so that the cluster's resources do not take it for deleted.
      kubernetes::ClusterAccess& access = clusters[kubernetes::name_of(cluster)];
      access = reconcile_cluster(pass, cluster);
      is_changing |= access.is_changing;
    } catch (const Failure& failure) {
      pass.log(cluster, failure.text);
    }
  reconcile_resources(pass, clusters, resyncs);
  return is_changing;
}

}  // namespace

void run_operator(Call& call) {
  const std::int64_t interval_ms = call.duration_ms("interval", 5000), resync_ms = call.duration_ms("resync", 60'000);
  if (interval_ms < kShortestIntervalMs) fail_usage("--interval: expected 100ms or more");
  call.out << "managing the namespace " + kubernetes::Api().own_namespace() << std::endl;
  // The first process of a container ignores a signal that has no handler. No step needs to be finished.
  for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(exit_code::ok); });
  for (std::int64_t next_resync_us = 0;;) {
    bool is_changing = false;
    try {
      const bool resyncs = monotonic_us() >= next_resync_us;
      is_changing = run_pass(call, resyncs);
      if (resyncs) next_resync_us = monotonic_us() + 1000 * resync_ms;
    } catch (const Failure& failure) {
      print_table(call.err, {{format_moment(wall_clock_ms()) + ' ' + failure.text}});
    }
    std::this_thread::sleep_for(
        std::chrono::milliseconds(is_changing ? std::min(interval_ms, kIntervalWhileChangingMs) : interval_ms));
  }
}

void write_pod_zone(Call& call) {
  const Json node = kubernetes::Api().get_node(call.operands[0]);
  const std::string zone = kubernetes::field(node, "metadata.labels").text("topology.kubernetes.io/zone");
  replace_file(call.operands[1], zone);
  print_table(call.out, {{call.operands[0] + (zone.empty() ? " has no zone" : " is in the zone " + zone)}});
}

}  // namespace braid::cli
