// Braid, Apache-2.0.
//
// The fields of the queues' messages that travel between nodes. Actor handles stay behind.
#pragma once

#include "actors/queues/delay_fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Settlement> last_value<Settlement> = Settlement::nack;
template <>
inline constexpr std::optional<QueueErrc> last_value<QueueErrc> = QueueErrc::single_active;

BRAID_FIELDS(MessageRun, &S::records, &S::batch_offset, &S::batch_timestamp, &S::first, &S::count, &S::priority,
             &S::redelivered, &S::deliveries, &S::amendment);
BRAID_FIELDS(StartConsuming, &S::queue, &S::consumer, &S::no_ack, &S::exclusive, &S::priority, &S::prefetch,
             &S::granted, &S::on_demand, &S::window_bytes, &S::selects, &S::filter, &S::was_active);
BRAID_FIELDS(ConsumeStarted, &S::error, &S::active, &S::received);
BRAID_FIELDS(StopConsuming, &S::queue, &S::consumer, &S::requeue, &S::counted);
BRAID_FIELDS(ConsumeStopped, &S::error);
BRAID_FIELDS(Settle::Range, &S::queue, &S::consumer, &S::first, &S::count, &S::priority, &S::settlement);
BRAID_FIELDS(Settle, &S::ranges, &S::amendment);
BRAID_FIELDS(GrantCredit, &S::queue, &S::consumer, &S::messages, &S::bytes, &S::drain, &S::revokes);
BRAID_FIELDS(SyncSettlements, );
BRAID_FIELDS(SettlementsSynced, &S::error);
BRAID_FIELDS(Published::Refusal, &S::queue, &S::from);
BRAID_FIELDS(Published, &S::error, &S::refused, &S::unknown);
BRAID_FIELDS(DeliverMessages, &S::queue, &S::consumer, &S::runs, &S::messages, &S::bytes, &S::unused, &S::wants,
             &S::returned, &S::revoked);
BRAID_FIELDS(ConsumerCancelled, &S::queue, &S::consumer);

}  // namespace braid::calls
