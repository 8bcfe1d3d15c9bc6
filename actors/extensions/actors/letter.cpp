// Braid, Apache-2.0.
#include "actors/extensions/actors/letter.hpp"

#include <braid/encoding.hpp>
#include <utility>

namespace braid {
namespace {

std::string with_sortable(std::string key, std::uint64_t number, int bytes) {
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) key.push_back(static_cast<char>(number >> shift));
  return key;
}

template <class Enum>
Enum read_enum(std::string_view& in, Enum last) {
  const std::uint64_t number = ext::encoding::read_number(in);
  if (number > static_cast<std::uint64_t>(last)) ext::encoding::fail_as_malformed();
  return static_cast<Enum>(number);
}

}  // namespace

void write_letter(std::string& out, const Letter& letter) {
  using namespace ext::encoding;
  write_number(out, static_cast<std::uint64_t>(letter.kind));
  for (const std::string_view text : {letter.type, letter.key, letter.name}) write_text(out, text);
  letter.record ? write_text(out, encode_letter_record(*letter.record)) : write_text(out, letter.payload);
  write_number(out, letter.ticket.number);
  if (!letter.ticket) return;
  write_signed(out, letter.ticket.due_ms);
  write_text(out, letter.asker_type);
  write_text(out, letter.asker_key);
  write_number(out, static_cast<std::uint64_t>(letter.code));
}

Letter read_letter(std::string_view& in) {
  using namespace ext::encoding;
  Letter letter{read_enum(in, Letter::Kind::retained_publication)};
  for (std::string_view* text : {&letter.type, &letter.key, &letter.name, &letter.payload}) *text = read_text(in);
  letter.ticket.number = read_number(in);
  if (!letter.ticket) return letter;
  letter.ticket.due_ms = read_signed(in);
  letter.asker_type = read_text(in);
  letter.asker_key = read_text(in);
  letter.code = read_enum(in, ext::Status::Code::unknown);
  return letter;
}

std::vector<Letter> read_letters(std::string_view in) {
  std::vector<Letter> letters;
  while (!in.empty()) letters.push_back(read_letter(in));
  return letters;
}

Letter answer_to(const Letter& question, ext::Status::Code code, std::string_view payload) {
  return {Letter::Kind::answer, question.asker_type, question.asker_key, {}, payload, question.ticket, {}, {}, code};
}

std::string encode_letter_record(const ext::Record& record) {
  using namespace ext::encoding;
  std::string out;
  write_number(out, (record.has_key() ? 1U : 0U) | (record.has_value() ? 2U : 0U));
  for (const std::string_view text : {record.topic, record.key, record.value}) write_text(out, text);
  for (const std::int64_t number : {record.time_ms, std::int64_t{record.partition}, record.offset})
    write_signed(out, number);
  for (const ext::Header& each : record.headers) {
    write_text(out, each.name);
    write_text(out, each.value);
  }
  return out;
}

ext::Record decode_letter_record(std::string_view payload) {
  using namespace ext::encoding;
  const std::uint64_t present = read_number(payload);
  ext::Record record;
  for (std::string_view* text : {&record.topic, &record.key, &record.value}) *text = read_text(payload);
  if ((present & 1U) == 0) record.key = {};
  if ((present & 2U) == 0) record.value = {};
  record.time_ms = read_signed(payload);
  record.partition = static_cast<std::int32_t>(read_signed(payload));
  record.offset = read_signed(payload);
  while (!payload.empty()) record.headers.push_back({read_text(payload), read_text(payload)});
  return record;
}

namespace actor_keys {

void write_actor(std::string& out, std::string_view type, std::string_view key) {
  out.append(1, 'a').append(type).append(1, '\0').append(key);
}

std::string timer(ext::Ticket ticket) {
  return with_sortable(with_sortable(std::string(kTimers), static_cast<std::uint64_t>(ticket.due_ms), 8), ticket.number,
                       8);
}

std::string lane(std::size_t number) {
  return with_sortable("o", number, 2);
}

std::string letters(std::size_t lane_number, std::uint64_t first) {
  return with_sortable(lane(lane_number), first, 8);
}

std::uint64_t first_of_letters(std::string_view key) {
  std::uint64_t first = 0;
  for (const char byte : key.substr(3)) first = first << 8 | static_cast<unsigned char>(byte);
  return first;
}

std::string next_letter(std::size_t lane_number) {
  return with_sortable("n", lane_number, 2);
}

std::string expected_from(std::size_t shard) {
  return with_sortable("r", shard, 2);
}

std::uint64_t read_counter(const std::optional<std::string>& value) {
  std::string_view in = value ? std::string_view(*value) : std::string_view();
  return in.empty() ? 0 : ext::encoding::read_number(in);
}

std::string write_counter(std::uint64_t number) {
  std::string out;
  ext::encoding::write_number(out, number);
  return out;
}

}  // namespace actor_keys
}  // namespace braid
