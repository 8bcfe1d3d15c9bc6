// Braid, Apache-2.0.
//
// What `__transaction_state` says, in Kafka's own format (TransactionLogKey 0, TransactionLogValue 1), so that its
// tools read it: for each transactional id its whole state, or a tombstone. Beside Kafka's fields there is a tagged one
// of ours for the epoch that the producer had before.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/transactions/transaction.hpp"
#include "model/bytes.hpp"

namespace braid {

Bytes encode_transaction_key(std::string_view transactional_id);
Bytes encode_transaction(const TransactionRecord& record);

/// Nothing when it is damaged, or of a version that is not known.
std::optional<std::string> decode_transaction_key(const Bytes& key);
std::optional<TransactionRecord> decode_transaction(const Bytes& value);

}  // namespace braid
