// Braid, Apache-2.0.
//
// A schema as what payloads are held against: whether one fits, and what it says, as JSON.
#pragma once

#include <map>
#include <mutex>

#include "schemas/schema.hpp"

namespace braid::schemas {

/// Of values within each other.
inline constexpr std::size_t kMaxPayloadDepth = 100;
/// A value takes twenty times the room in a tree that it may take in a payload.
inline constexpr std::size_t kMaxPayloadBytes = 8 << 20;

struct Payload {
  std::string_view bytes;  ///< behind the id of its schema and the indexes
  /// Which message of a Protobuf file: by its place there, else by its name, else the first.
  std::span<const std::int64_t> message_indexes = {};
  std::string_view message_name = {};
};

/// Thrown when a payload is not what its schema says.
struct Mismatch {
  std::string reason;  ///< "at /items/2/price: ..."
};

/// A place in a payload; null is its top. They lie on the stack, and become a text only when something is wrong.
struct Step {
  Step(const Step* above, std::string_view member) : up(above), name(member), depth(depth_below(above)) {}
  Step(const Step* above, std::size_t item) : up(above), index(item), depth(depth_below(above)) {}

  const Step* up;
  std::string_view name = {};
  std::optional<std::size_t> index = {};
  std::size_t depth;

 private:
  static std::size_t depth_below(const Step* above);
};
[[noreturn]] void mismatch(const Step* at, const std::string& what);

/// For any number of threads. Everything here throws Mismatch, and Refusal when the work is used up.
class PayloadReader {
 public:
  virtual ~PayloadReader() = default;
  virtual Language language() const = 0;
  /// What subjects are named after: the whole name of a record or a message, the title of a JSON Schema.
  virtual std::string record_name(const Payload& payload) const = 0;
  /// `into`: null when it is only to be checked.
  virtual void read(const Payload& payload, Json* into, Work& work) const = 0;

  /// The type of what `read` yields, as row_type.hpp describes it. It is computed at its first use.
  std::shared_ptr<const Json> row_type(const Payload& payload) const;

  std::size_t memory_bytes = 0;  ///< roughly

 private:
  virtual Json compute_row_type(const Payload& payload) const = 0;

  mutable std::mutex row_types_mutex_;
  mutable std::map<std::string, std::shared_ptr<const Json>> row_types_;  ///< By record name.
};

/// Throws Refusal.
std::shared_ptr<const PayloadReader> compile_reader(Language language, std::string_view text,
                                                    std::span<const Import> imports, Work& work);

// What the readers share.

/// The bytes that are left of a payload.
class Input {
 public:
  explicit Input(std::string_view bytes) : rest_(bytes) {}
  std::string_view rest() const { return rest_; }
  std::string_view take(std::uint64_t count, const Step* at);
  std::uint64_t varint(const Step* at);
  std::int64_t zigzag(const Step* at) { return unzigzag(varint(at)); }
  std::uint64_t little_endian(std::size_t count, const Step* at);
  static std::int64_t unzigzag(std::uint64_t it) { return static_cast<std::int64_t>((it >> 1) ^ (0 - (it & 1))); }

 private:
  std::string_view rest_;
};

Json parse_payload_json(std::string_view bytes, Work& work);
/// What JSON has no number for becomes "NaN", "Infinity" or "-Infinity".
/// A float keeps its shortest digits: 21.3, not 21.299999237.
Json real_json(double number);
Json real_json(float number);
/// These two count their work; the first checks that it is UTF-8, the second writes base64.
void read_text(std::string_view bytes, const Step* at, Json* into, Work& work);
void read_bytes(std::string_view bytes, Json* into, Work& work);
/// Of two members with one name the last one stays.
Json without_repeated_names(Json::Object members);
/// What a value of a tree costs, mostly in room.
inline constexpr std::size_t kStepsOfValue = 12;

}  // namespace braid::schemas
