// Braid, Apache-2.0.
//
// What happens to a produced batch before its partition gets it: it must have the one form that may be produced, a
// topic may want it compressed in another way, and one that is compacted wants a key with each record. Done on the
// connection's loop, so that compressing for one topic keeps no other partition waiting. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "config/topic_settings.hpp"
#include "model/bytes.hpp"

namespace braid::kafka {

struct BatchRefusal {
  ErrorCode error = ErrorCode::none;
  std::string_view reason;  ///< for people; of static storage
  /// The records that are to blame, by their places in the batch; none when it is all of it.
  std::vector<std::int32_t> records = {};
};

/// What can be said without looking at the checksum: there must be exactly one batch, of the one format, in a codec
/// that the request's version knows, and not of a transaction.
BatchRefusal check_form(const Bytes& batch, std::int16_t version, bool has_transactional_id);

/// Inflates the first compressed batches of a connection and checks their records, until some of them were good. A
/// client that compresses what is no record, or counts wrongly, does so from its first batch on; found out only by
/// consumers, such a batch would stop them for ever. To inflate all of them would cost many times what the rest of a
/// produce does.
class FirstBatches {
 public:
  BatchRefusal check(const Bytes& batch);

 private:
  std::uint8_t checked_ = 0, good_ = 0;
};

/// Whether the topic asks for another codec than the batch has; and compresses it anew if that is so, which takes long.
bool wants_other_codec(const TopicSettings& topic, const Bytes& batch);
BatchRefusal compress_for(const TopicSettings& topic, std::size_t max_inflated_bytes, Bytes& batch);

/// Refuses records without a key, of which nobody could say when they are superseded. Nothing when the records are more
/// than `max_bytes`: then it takes long, too.
std::optional<BatchRefusal> check_keys(const Bytes& batch, std::size_t max_bytes);

/// sarama before 1.45.1 leaves the maximum timestamp out, and no look-up by time would find its records. So a
/// compressed batch whose maximum lies before its first time gets that of its records, in place. False when it would
/// need that and cannot be read within `max_bytes`.
bool supply_max_timestamp(Bytes& batch, std::size_t max_bytes);

/// All of what may take long, as far as the batch and its topic ask for it.
BatchRefusal prepare_for(const TopicSettings& topic, std::size_t max_inflated_bytes, Bytes& batch);

}  // namespace braid::kafka
