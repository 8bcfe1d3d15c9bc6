// Braid, Apache-2.0.
//
// The fields of the calls that gather totals, usage, traces and backups from all nodes.
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/history/history_calls.hpp"
#include "actors/admin/upkeep/backup_calls.hpp"
#include "actors/admin/upkeep/step_watch.hpp"
#include "actors/admin/upkeep/subscribers.hpp"
#include "actors/admin/upkeep/tier_totals.hpp"
#include "actors/admin/usage/cluster_usage.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_FIELDS(LoopMetrics, &S::connections, &S::mqtt_connections, &S::mqtt_bytes_received, &S::mqtt_bytes_sent,
             &S::mqtt_subscriptions, &S::mqtt_sessions, &S::mqtt_retained, &S::mqtt_published, &S::mqtt_delivered,
             &S::kafka_connections, &S::kafka_bytes_received, &S::kafka_bytes_sent, &S::kafka_produced,
             &S::kafka_fetched, &S::amqp_connections, &S::amqp_channels, &S::amqp_consumers, &S::amqp_bytes_received,
             &S::amqp_bytes_sent, &S::amqp_published, &S::amqp_delivered, &S::amqp_redelivered, &S::amqp_acknowledged,
             &S::amqp_unroutable, &S::amqp_dead_rejected, &S::amqp_dead_expired, &S::amqp_dead_maxlen,
             &S::amqp_dead_delivery_limit, &S::rocketmq_connections, &S::rocketmq_bytes_received,
             &S::rocketmq_bytes_sent, &S::rocketmq_produced, &S::rocketmq_pulled, &S::mqtt_retained_own);
BRAID_CALL_FIELDS(MeasureNode, );
BRAID_CALL_FIELDS(NodeMeasured, &S::counted, &S::memory_used_bytes, &S::memory_budget_bytes, &S::stored_bytes,
                  &S::disk_free_bytes, &S::disk_limit_bytes, &S::is_memory_short, &S::is_disk_low, &S::loops,
                  &S::process_id, &S::most_open_files, &S::uptime_ms, &S::disk_size_bytes, &S::resident_bytes,
                  &S::cpu_us, &S::publish_latencies);

template <>
inline constexpr std::optional<history::Scope> last_value<history::Scope> = history::Scope::connectors;
BRAID_FIELDS(history::Query, &S::scope, &S::name, &S::vhost, &S::start_ms, &S::step_ms, &S::points, &S::limit);
BRAID_FIELDS(history::Item, &S::name, &S::vhost, &S::series);
BRAID_CALL_FIELDS(ReadHistory, &S::query);
BRAID_CALL_FIELDS(HistoryRead, &S::items);

BRAID_CALL_FIELDS(MatchSubscribers, &S::topic, &S::limit);
BRAID_FIELDS(SubscribersListed::Match, &S::client, &S::shared, &S::qos, &S::connected, &S::lasting);
BRAID_CALL_FIELDS(SubscribersListed, &S::matches, &S::more);
BRAID_CALL_FIELDS(IdentifyClients, &S::numbers, &S::topic);
BRAID_CALL_FIELDS(ClientsIdentified, &S::client_ids, &S::denials);

BRAID_CALL_FIELDS(FetchSteps, &S::watch, &S::filter, &S::client_id);
BRAID_CALL_FIELDS(StepsFetched, &S::steps, &S::left_out);

BRAID_CALL_FIELDS(ReadUsage, &S::is_of_users, &S::after, &S::limit);
BRAID_FIELDS(AccountUsage, &S::name, &S::used, &S::limits, &S::refusals);
BRAID_CALL_FIELDS(UsageRead, &S::accounts);

BRAID_CALL_FIELDS(ReadTierFigures, );
BRAID_FIELDS(TierFigures::Store, &S::name, &S::failures, &S::problem);
BRAID_FIELDS(TierFigures::Topic, &S::name, &S::objects, &S::stored_bytes, &S::waiting_bytes, &S::monthly_writes,
             &S::monthly_reads, &S::monthly_put_bytes, &S::monthly_got_bytes);
BRAID_CALL_FIELDS(TierFigures, &S::stores, &S::topics, &S::cache_bytes, &S::loose_objects);

template <>
inline constexpr std::optional<BackupRequest::Step> last_value<BackupRequest::Step> = BackupRequest::Step::release;
BRAID_CALL_FIELDS(BackupRequest, &S::step, &S::backup, &S::file, &S::block, &S::unless);
BRAID_FIELDS(BackupReply::File, &S::name, &S::bytes, &S::changed_ns);
BRAID_CALL_FIELDS(BackupReply, &S::problem, &S::shards, &S::files, &S::block);

}  // namespace braid::calls
