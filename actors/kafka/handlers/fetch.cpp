// Braid, Apache-2.0.
//
// Fetch: record batches from partitions. The work is in fetch_work.hpp, since it may wait.
#include "actors/kafka/fetch_work.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

void fetch(Session& session, const Call& call, FetchRequest request) {
  DeadCoordinator& dead = session.dead_coordinator();
  const bool denies_lead = dead.may_be_kept_by(call.version) &&
                           dead.is_to_be_left(session.access().start_epoch(), session.access().member_status().get(),
                                              session.loop().now_ms());
  session.enqueue_fetch(std::make_shared<FetchWork>(session, call, std::move(request), denies_lead));
}

}  // namespace braid::kafka
