// Braid, Apache-2.0.
//
// The bodies of calls between nodes. The input is read as each request and as each reply. Whatever is accepted can be
// written, and reads the same again.
#include <cstdlib>

#include "actors/access/coordinator_calls.hpp"
#include "actors/access/extension_calls.hpp"
#include "actors/admin/call/amqp_clients.hpp"
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/forward/forwarded_request.hpp"
#include "actors/admin/history/history_calls.hpp"
#include "actors/admin/upkeep/backup_calls.hpp"
#include "actors/admin/upkeep/step_watch.hpp"
#include "actors/admin/upkeep/subscribers.hpp"
#include "actors/admin/upkeep/tier_totals.hpp"
#include "actors/admin/usage/cluster_usage.hpp"
#include "actors/door/console_sessions.hpp"
#include "actors/extensions/applied_generations.hpp"
#include "actors/groups/group_calls.hpp"
#include "actors/log/calls/multiplexer.hpp"
#include "actors/log/calls/partition_calls.hpp"
#include "actors/log/delivery/route_calls.hpp"
#include "actors/routing/retained_front.hpp"
#include "actors/sessions/remote/frames.hpp"
#include "actors/sessions/session_calls.hpp"
#include "actors/sessions/shares/share_frames.hpp"
#include "actors/sessions/sys_topics.hpp"
#include "actors/streams/calls.hpp"
#include "actors/tier/tier_calls.hpp"
#include "actors/vhosts/remote/frames.hpp"

using namespace braid;
using namespace braid::calls;

namespace {

template <class T>
void round_trip(const cluster::CallBody& body) {
  const auto value = decode<T>(body);
  if (!value) return;
  const cluster::CallBody written = encode(*value);
  const auto again = decode<T>(written);
  if (!again || encode(*again).fields != written.fields) std::abort();
}

template <class... Requests>
void round_trips(const cluster::CallBody& body) {
  static_assert(sizeof...(Requests) + 1 == kKinds, "all but the bundles of channels, which have no reply");
  (round_trip<Requests>(body), ...);
  (round_trip<ReplyTo<Requests>>(body), ...);
}

}  // namespace

/// The first byte gives the number of payloads, and the rest are the fields.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const cluster::CallBody body{Bytes::copy(std::span(data + 1, size - 1)),
                               std::vector<Bytes>(data[0] % 8, Bytes::copy("payload"))};
  round_trips<AppendBatch, ReadBatches, AwaitRecords, FindOffset, FindEpochEnd, DeleteRecords, DescribeLog,
              DescribeProducers, MeasureCommitted, ForwardAppend, ForwardShareRecords, EndShareConnection,
              CommitInTransaction, GroupCall, PendingOffsetsCall, RouteBatches, PublishCommitted, ReportCounters,
              ListClients, FindApplied, ListAmqpClients, MeasureNode, MatchSubscribers, IdentifyClients, FetchSteps,
              ReadUsage, FindRetained, mqtt::DescribeSessions, mqtt::ListSessions, mqtt::RemoveSession, ReadTierFigures,
              tier::CountObjectUses, tier::TierRequest, TransactionCall, AskExtension, AskExtensionNode,
              ForwardedRequest, CheckConsoleSession, BackupRequest, ReadHistory, streams::ReadStream,
              streams::WriteStream>(body);
  round_trip<Bundle>(body);
  round_trip<PublishParts>(body);
  round_trip<PartAnswered>(body);
  round_trip<mqtt::SessionRequest>(body);
  round_trip<mqtt::SessionEvent>(body);
  round_trip<mqtt::ShareRequest>(body);
  round_trip<mqtt::ShareEvent>(body);
  round_trip<amqp::QueueRequest>(body);
  round_trip<amqp::QueueEvent>(body);
  round_trip<amqp::FollowerFrame>(body);
  round_trip<amqp::DefinitionUpdate>(body);
  return 0;
}
