// Braid, Apache-2.0.
//
// Messages on their way between AMQP and the others, as records: an AMQP message that a topic stores or that MQTT
// subscribers get, and an MQTT publication or a topic's record that an AMQP queue gets. docs/protocol-mapping.md in
// code.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/interface.hpp"
#include "actors/vhosts/message_record.hpp"
#include "config/topic_settings.hpp"
#include "model/batch_builder.hpp"
#include "model/record_format.hpp"

namespace braid::amqp {

/// The key of a record.
struct RecordKey {
  std::string_view text;
  bool is_name = true;  ///< an MQTT topic name, which AMQP readers get as the routing key that stands for it
};

/// The time of a publication's record in a queue, from which times to live count. What has expired on its way keeps its
/// own: with no time to live from now on it would still pass to a consumer that waits.
Timestamp time_in_queue(const braid::Publication& publication, Timestamp now);

/// Adds records to batches; keeps its scratch memory from message to message.
class BridgeEncoder {
 public:
  /// For a topic or for subscribers. Its properties are headers that everybody understands,
  /// and once more as they came for AMQP readers. False: the batch is full.
  /// Its timestamp is the record's time if the topic takes it, or there is no topic.
  bool add_to_topic(BatchBuilder& batch, Timestamp arrived, const TopicSettings* topic, const RecordKey& key,
                    const MessageRecord& message);
  /// The headers that a publication has in a queue, good until the next call.
  std::span<const HeaderView> headers_in_queue(const braid::Publication& publication, Timestamp arrived);

 private:
  std::string_view keep(std::string text);
  void add_header(std::string_view name, std::optional<std::string_view> value);
  std::vector<HeaderView> headers_;
  std::vector<std::string> texts_;  ///< what headers_ refers to and nobody else holds
};

}  // namespace braid::amqp
