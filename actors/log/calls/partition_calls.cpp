// Braid, Apache-2.0.
#include "actors/log/calls/partition_calls.hpp"

#include "actors/log/calls/append_fields.hpp"

namespace braid::calls {

BRAID_CALL_BODY(AppendBatch);
BRAID_CALL_BODY(Appended);
BRAID_CALL_FIELDS(PublishCommitted, &S::producer, &S::from);

BRAID_FIELDS(EpochEnd, &S::epoch, &S::end);
BRAID_FIELDS(AbortedTransaction, &S::producer, &S::first, &S::marker);
BRAID_CALL_FIELDS(ReadBatches, &S::from, &S::max_bytes, &S::at_least_one, &S::current_leader_epoch, &S::last_read_epoch,
                  &S::committed_only);
BRAID_CALL_FIELDS(BatchesRead, &S::error, &S::batches, &S::bytes, &S::high_watermark, &S::last_stable, &S::log_start,
                  &S::readable_from, &S::is_cold, &S::diverging, &S::aborted);
BRAID_CALL_FIELDS(AwaitRecords, &S::from, &S::committed_only);
BRAID_CALL_FIELDS(RecordsAwaited, );

BRAID_CALL_FIELDS(FindOffset, &S::timestamp, &S::current_leader_epoch);
BRAID_CALL_FIELDS(OffsetFound, &S::error, &S::offset, &S::timestamp, &S::leader_epoch, &S::last_stable);
BRAID_CALL_FIELDS(FindEpochEnd, &S::epoch, &S::current_leader_epoch);
BRAID_CALL_FIELDS(EpochEndFound, &S::error, &S::found);
BRAID_CALL_FIELDS(DeleteRecords, &S::before);
BRAID_CALL_FIELDS(RecordsDeleted, &S::error, &S::low_watermark);

BRAID_CALL_FIELDS(DescribeLog, );
BRAID_CALL_FIELDS(LogDescription, &S::error, &S::log_start, &S::high_watermark, &S::end, &S::bytes, &S::leader_epoch);
BRAID_FIELDS(ProducerDescription, &S::id, &S::epoch, &S::last_sequence, &S::last_timestamp, &S::transaction_from);
BRAID_CALL_FIELDS(DescribeProducers, );
BRAID_CALL_FIELDS(ProducersDescribed, &S::error, &S::producers);
BRAID_FIELDS(CommittedMeasured::Log, &S::start, &S::end, &S::bytes);
BRAID_CALL_FIELDS(MeasureCommitted, &S::partitions);
BRAID_CALL_FIELDS(CommittedMeasured, &S::logs);

}  // namespace braid::calls
