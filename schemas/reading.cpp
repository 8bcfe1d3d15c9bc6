// Braid, Apache-2.0.
//
// Confluent's wire format: a zero, the id in four bytes (big-endian), for Protobuf the indexes of the message (their
// count and each of them, in zigzag; none stands for the first message), then the payload.
#include "schemas/reading.hpp"

#include <algorithm>

namespace braid::schemas {
namespace {

using Format = SchemaChecks::Format;
using Strategy = SchemaChecks::Strategy;

constexpr std::size_t kBytesBeforePayload = 5;

std::optional<SchemaId> id_in_front(std::string_view payload) {
  if (payload.size() < kBytesBeforePayload || payload.front() != 0) return std::nullopt;
  std::uint32_t id = 0;
  for (const char byte : payload.substr(1, 4)) id = id << 8 | static_cast<std::uint8_t>(byte);
  return static_cast<SchemaId>(id);
}

/// What lies behind an id.
struct Framed {
  Framed(const PayloadReader& reader, std::string_view whole) {
    Input input(whole.substr(kBytesBeforePayload));
    const std::int64_t count = reader.language() == Language::protobuf ? input.zigzag(nullptr) : 0;
    if (static_cast<std::uint64_t>(count) > kMaxPayloadDepth) mismatch(nullptr, "the message indexes are malformed");
    for (std::int64_t i = 0; i < count; ++i) indexes.push_back(input.zigzag(nullptr));
    payload = {input.rest(), indexes};
  }
  Framed(const Framed&) = delete;

  std::vector<std::int64_t> indexes;
  Payload payload;
};

/// One key or one value. A step that cannot go on says why in `reading_`, and returns null or false.
class PartReading {
 public:
  PartReading(const Question& question, bool is_key, const Known& known, Work& work)
      : question_(question),
        is_key_(is_key),
        bytes_(is_key ? *question.key : *question.value),
        known_(known),
        work_(work) {}

  Reading read() {
    try {
      if (!read_framed() && reading_.is == Reading::Is::plain) read_bare();
    } catch (const Mismatch& thrown) {
      end(Reading::Is::mismatch, "does not fit schema " + std::to_string(reading_.id) + ": " + thrown.reason);
    } catch (const Refusal&) {
      end(Reading::Is::too_much, "takes too much work to read");
    }
    return std::move(reading_);
  }

 private:
  bool only_decodes() const { return question_.is == Question::Is::decode; }
  Format format() const { return question_.is == Question::Is::by_subject ? Format::any : question_.checks.format; }
  std::string own_subject() const {
    return std::string(question_.name)
        .append(question_.is == Question::Is::by_subject ? ""
                : is_key_                                ? "-key"
                                                         : "-value");
  }

  void end(Reading::Is is, const std::string& why) {
    reading_.is = is;
    reading_.reason = (is_key_ ? "the key " : "the value ") + why;
    std::replace_if(
        reading_.reason.begin(), reading_.reason.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  }

  const Found* find(Wanted wanted) {
    const auto at = known_.find(wanted);
    if (at == known_.end()) {
      reading_.is = Reading::Is::wants;
      reading_.wanted = std::move(wanted);
      return nullptr;
    }
    if (at->second->problem.empty()) return at->second.get();
    return end(Reading::Is::unreadable, "cannot be checked: " + at->second->problem), nullptr;
  }

  /// What was written with a version that is deleted by now is still decoded.
  bool is_under(std::string subject, SchemaId id) {
    const Found* found = reading_.is == Reading::Is::plain ? find({std::move(subject)}) : nullptr;
    if (!found) return false;
    const auto at = found->is_deleted.find(id);
    return at != found->is_deleted.end() && (!at->second || question_.is != Question::Is::check);
  }

  bool is_allowed(SchemaId id) {
    const Strategy strategy = is_key_ ? question_.checks.key_strategy : question_.checks.value_strategy;
    if (strategy == Strategy::topic_name) return is_under(own_subject(), id);
    const Found* found = find({.id = id});
    if (!found || !found->reader) return false;
    std::string name;
    try {
      name = found->reader->record_name(Framed(*found->reader, bytes_).payload);
    } catch (const Mismatch&) {
      return false;  // more is not told of a schema that may be anybody's
    }
    if (name.empty()) return false;
    const std::string topic(question_.name);
    if (strategy == Strategy::topic_record_name) return is_under(topic + '-' + name, id);
    // The topics and subjects of a tenant begin with its name.
    const std::size_t dot = topic.find('.');
    return is_under(name, id) || (dot != std::string::npos && is_under(topic.substr(0, dot + 1) + name, id));
  }

  bool read_framed() {
    const auto id = format() == Format::bare ? std::nullopt : id_in_front(bytes_);
    if (!id || !is_allowed(*id)) return false;
    if (const PayloadReader* reader = reader_of(*id)) read_with(*reader, Framed(*reader, bytes_).payload);
    return true;
  }

  void read_bare() {
    const auto id = id_in_front(bytes_);
    if (format() == Format::confluent) {
      if (only_decodes()) return;
      return end(Reading::Is::mismatch,
                 id ? "has the schema id " + std::to_string(*id) + ", which is not registered for this topic"
                    : "does not begin with a schema id (schema.payload.format is confluent)");
    }
    const Found* subject = find({own_subject()});
    if (subject && subject->latest == 0 && !only_decodes())
      end(Reading::Is::unreadable, "cannot be checked: the subject " + in_quotes(own_subject()) + " has no schema");
    const PayloadReader* reader = subject && subject->latest != 0 ? reader_of(subject->latest) : nullptr;
    if (reader && !(only_decodes() && reader->language() == Language::json))
      read_with(*reader, {.bytes = bytes_, .message_name = question_.message_name});
    else if (reader && !is_key_)
      reading_.row_type = reader->row_type({});
  }

  const PayloadReader* reader_of(SchemaId id) {
    reading_.id = id;
    const Found* found = find({.id = id});
    if (found && !found->reader) end(Reading::Is::unreadable, "cannot be checked: its schema has been deleted");
    return found ? found->reader.get() : nullptr;
  }

  void read_with(const PayloadReader& reader, const Payload& payload) {
    if (bytes_.size() > kMaxPayloadBytes)
      return end(Reading::Is::unreadable, "cannot be checked: it has more than 8 MiB");
    reading_.language = reader.language();
    const bool is_wanted = question_.is != Question::Is::check, is_json = reader.language() == Language::json;
    Json tree;
    if (is_json && only_decodes())
      parse_payload_json(payload.bytes, work_);
    else
      reader.read(payload, is_wanted && !is_json ? &tree : nullptr, work_);
    if (is_wanted)
      reading_.json =
          is_json ? std::string(without_json_padding(payload.bytes)) : to_typed_json(tree, reading_.type_marks);
    if (only_decodes() && !is_key_) reading_.row_type = reader.row_type(payload);
    reading_.is = Reading::Is::fits;
  }

  const Question& question_;
  const bool is_key_;
  const std::string_view bytes_;
  const Known& known_;
  Work& work_;
  Reading reading_;
};

}  // namespace

Work work_for(const Question& question) {
  constexpr std::size_t kLeastSteps = 1'000'000, kStepsOfByte = 50;
  const std::size_t bytes = question.key.value_or("").size() + question.value.value_or("").size();
  return Work(std::min(kLeastSteps + kStepsOfByte * bytes, Work::kStepsOfRequest));
}

Reading read_payload(const Question& question, const Known& known, Work& work) {
  const bool checks = question.is == Question::Is::check;
  if (checks && question.checks.of_keys && question.key)
    if (Reading of_key = PartReading(question, true, known, work).read(); of_key.is != Reading::Is::fits) return of_key;
  if (question.is == Question::Is::decode && question.key) return PartReading(question, true, known, work).read();
  if (question.value && (!checks || question.checks.of_values)) return PartReading(question, false, known, work).read();
  return {checks ? Reading::Is::fits : Reading::Is::plain};
}

}  // namespace braid::schemas
