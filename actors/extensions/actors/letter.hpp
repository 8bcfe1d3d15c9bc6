// Braid, Apache-2.0.
//
// A message for an actor as it is stored and sent between shards, and the keys of a shard's state.
//
//   a TYPE \0 KEY      the state of an actor
//   t DUE NUMBER       a timer or the deadline of a question, as the letter that it delivers
//   o LANE FIRST       the count of some letters of the outbox, and those letters; FIRST numbers the first of them
//   n LANE             the number of the lane's next letter
//   r SHARD            the number of the next letter that is expected from that shard
//   s                  the number of the last ticket
//
// Numbers in keys are big-endian, so that they sort. Both forms are stored data, and must stay readable.
#pragma once

#include <braid/actor_interface.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace braid {

struct Letter {
  enum class Kind : std::uint8_t { message = 0, record = 1, answer = 2, publication = 3, retained_publication = 4 };

  Kind kind = Kind::message;
  std::string_view type = {}, key = {}, name = {};
  std::string_view payload = {};  ///< An answer that is a failure has its text here.
  ext::Ticket ticket = {};        ///< It is set for a timer, a question and an answer.
  std::string_view asker_type = {}, asker_key = {};
  ext::Status::Code code = ext::Status::Code::ok;
  const ext::Record* record = nullptr;  ///< It is never stored. If it is set, it stands in for the payload.

  bool is_question() const { return !asker_type.empty(); }
  /// A timer or an answer is delivered only while its ticket is stored, and so only once.
  bool needs_ticket() const { return ticket && !is_question(); }
};

void write_letter(std::string& out, const Letter& letter);
/// The functions that read throw if the bytes are malformed. Their results point into those bytes.
Letter read_letter(std::string_view& in);
std::vector<Letter> read_letters(std::string_view in);

Letter answer_to(const Letter& question, ext::Status::Code code, std::string_view payload);

/// The payload of a record or a publication.
std::string encode_letter_record(const ext::Record& record);
ext::Record decode_letter_record(std::string_view payload);

namespace actor_keys {

inline constexpr std::string_view kTimers = "t", kLastTicket = "s";

void write_actor(std::string& out, std::string_view type, std::string_view key);
std::string timer(ext::Ticket ticket);
std::string lane(std::size_t number);
std::string letters(std::size_t lane_number, std::uint64_t first);
std::uint64_t first_of_letters(std::string_view key);
std::string next_letter(std::size_t lane_number);
std::string expected_from(std::size_t shard);

/// The value of a key that holds a number. A missing one is 0.
std::uint64_t read_counter(const std::optional<std::string>& value);
std::string write_counter(std::uint64_t number);

}  // namespace actor_keys
}  // namespace braid
