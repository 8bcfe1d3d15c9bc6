// Braid, Apache-2.0.
//
// One stream in an index. A node may have millions, so the key and the offsets share one allocation, and what few
// streams need is in a second one.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/streams/types.hpp"

namespace braid::streams {

class Stream {
 public:
  static constexpr std::size_t kMaxProducers = 256, kMaxPins = 10'000;

  Stream(std::string_view key, std::int64_t first_offset);

  std::string_view key() const { return {data_.data(), key_bytes_}; }
  Info info() const;
  Position tail() const;
  std::int64_t generation() const { return source() ? source()->fork_generation : 0; }
  const Source* source() const { return extras_ ? extras_->source.get() : nullptr; }
  std::uint64_t memory_bytes() const;

  /// `shared_type` equals the content type and outlives the stream. If it is null, the stream keeps a copy.
  void configure(const Config& config, const std::string* shared_type);
  const std::string& content_type() const { return *content_type_; }
  std::optional<std::int64_t> ttl_ms() const;
  bool has_expired(std::int64_t now_ms) const;

  /// Offsets must ascend.
  void add_message(std::int64_t offset);
  /// Returns the first offsets of messages from `from` to before `until`.
  std::vector<std::int64_t> find_offsets(std::int64_t from, std::int64_t until, std::size_t limit) const;
  /// Frees the memory of offsets before `log_start`, in whole chunks.
  void forget_before(std::int64_t log_start);

  const Producer* find_producer(std::string_view producer_id) const;
  /// The producer that has written least recently is forgotten if there are too many.
  void note_producer(const Producer& producer);
  /// The append that has closed the stream, if it had a producer.
  const Producer* closer() const { return is_closed_by_producer ? &extras_->producers.back() : nullptr; }
  std::string_view sequence() const { return extras_ ? std::string_view(extras_->sequence) : std::string_view(); }
  void set_sequence(std::string_view sequence) { extras().sequence = sequence; }

  std::span<const std::int64_t> pins() const { return extras_ ? extras_->pins : std::span<const std::int64_t>(); }
  bool has_pin(std::int64_t pin) const;
  void add_pin(std::int64_t pin);
  void remove_pin(std::int64_t pin);

  std::int64_t id;
  std::int64_t last_record;  ///< The stream ends when retention has deleted this offset.
  std::int64_t touched_ms = 0;
  std::uint32_t logged_s = 0;   ///< The time of the last record, which is all that a new index knows of the last use.
  bool is_created : 1 = false;  ///< Otherwise it began with a record of another protocol, and has no configuration.
  bool is_closed : 1 = false;
  bool is_closed_by_producer : 1 = false;
  bool is_deleted : 1 = false;

 private:
  /// Each offset is a varint of its distance to the one before. The first is its distance to 0.
  struct Chunk {
    std::int64_t last = 0;
    std::vector<char> distances;
  };
  struct Extras {
    std::vector<Chunk> full_chunks;
    std::vector<Producer> producers;  ///< The most recent is last.
    std::vector<std::int64_t> pins;
    std::string sequence, content_type;
    std::optional<std::int64_t> expires_ms;
    std::unique_ptr<Source> source;
  };
  static constexpr std::size_t kChunkBytes = 512;

  Extras& extras() { return *(extras_ ? extras_ : extras_ = std::make_unique<Extras>()); }

  std::uint16_t key_bytes_;
  std::int32_t ttl_s_ = -1;
  std::int64_t last_message_ = -1;
  const std::string* content_type_ = nullptr;
  std::vector<char> data_;  ///< The key is followed by the newest chunk.
  std::unique_ptr<Extras> extras_;
};

}  // namespace braid::streams
