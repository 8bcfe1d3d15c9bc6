// Braid, Apache-2.0.
//
// Messages as producers send them, and as consumers get them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/byte_io.hpp"
#include "model/result.hpp"

namespace braid::rocketmq {

inline constexpr std::size_t kMaxPropertyBytes = 32767, kMaxBatchMessages = 10'000;

namespace property {
inline constexpr std::string_view keys = "KEYS", tags = "TAGS", unique_key = "UNIQ_KEY", wait = "WAIT";
inline constexpr std::string_view delay_level = "DELAY", timer_seconds = "TIMER_DELAY_SEC", timer_ms = "TIMER_DELAY_MS",
                                  timer_at_ms = "TIMER_DELIVER_MS";
inline constexpr std::string_view retry_topic = "RETRY_TOPIC", origin_id = "ORIGIN_MESSAGE_ID";
inline constexpr std::string_view is_transactional = "TRAN_MSG", producer_group = "PGROUP",
                                  check_after_seconds = "CHECK_IMMUNITY_TIME_IN_SECONDS";
}  // namespace property

/// Steps through properties, which are written as NAME 0x01 VALUE 0x02. It skips those without a name or a value.
class PropertyReader {
 public:
  explicit PropertyReader(std::string_view encoded) : rest_(encoded) {}
  bool next(std::string_view& name, std::string_view& value);

 private:
  std::string_view rest_;
};

/// Returns an empty text if there is no such property.
std::string_view find_property(std::string_view encoded, std::string_view name);
/// Skips a property that cannot be written, or that would make them too long.
void append_property(std::string& encoded, std::string_view name, std::string_view value);

struct Host {
  std::string ip = std::string(4, '\0');  ///< It has 4 or 16 bytes.
  std::uint16_t port = 0;
  /// What is no IP address becomes 0.0.0.0.
  static Host of(const std::string& ip, std::uint16_t port);
};

struct Message {
  Bytes body = {};
  std::string properties = {};
  std::int32_t flag = 0, reconsume_times = 0;
  std::int64_t born_ms = 0;
  Host born_host = {};
};

/// Splits the body of a batch. Each message begins as a copy of `common`. Returns nothing if the body is malformed.
std::optional<std::vector<Message>> decode_batch(const Bytes& body, const Message& common);

inline bool is_compressed(std::int64_t system_flags) {
  return (system_flags & 1) != 0;
}
/// The error is a sentence.
Result<Bytes, std::string> inflate_body(const Bytes& body, std::int64_t system_flags, std::size_t max_bytes);

/// RocketMQ names a message by 64 bits, which it calls the physical offset. Here they are the id of its partition and
/// its offset there, or a number of its own while it is in no partition.
struct Location {
  static constexpr int kOffsetBits = 39;
  static constexpr std::uint64_t kNoPartition = (1u << 24) - 1;
  static constexpr std::int64_t kMaxOffset = (std::int64_t{1} << kOffsetBits) - 1;

  std::uint64_t partition = kNoPartition;
  std::int64_t offset = 0;

  static Location of(std::int64_t physical) {
    return physical < 0 ? Location()
                        : Location{static_cast<std::uint64_t>(physical) >> kOffsetBits, physical & kMaxOffset};
  }
  std::int64_t physical() const {
    const bool fits = partition <= kNoPartition && offset >= 0 && offset <= kMaxOffset;
    return fits ? static_cast<std::int64_t>(partition << kOffsetBits) | offset : Location().physical();
  }
};

std::string message_id(const Host& store_host, std::int64_t physical);

/// What consumers are told beside the message itself.
struct Placement {
  std::string_view topic;
  std::int32_t queue = 0;
  std::int64_t queue_offset = 0, physical = 0, store_ms = 0;
  const Host* store_host = nullptr;
};

/// Appends the form in which consumers get a message. `body` takes the place of the message's.
void encode_stored(ByteWriter& out, const Message& message, std::string_view body, const Placement& placement);
/// Reads back what `encode_stored` has written.
Message decode_stored(const Bytes& stored);

}  // namespace braid::rocketmq
