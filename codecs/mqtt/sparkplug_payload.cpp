// Braid, Apache-2.0.
#include "codecs/mqtt/sparkplug_payload.hpp"

#include <algorithm>
#include <array>

#include "model/byte_io.hpp"
#include "model/utf8.hpp"

namespace braid::mqtt {
namespace {

constexpr std::size_t kMaxBirthBytes = 32 << 20, kBytesOfEntry = 100, kMaxMetricNameBytes = 1024;
constexpr std::size_t kMaxNoteBytes = 60'000, kMaxNotes = 4;

/// The name must fit a line of a user property.
bool can_be_noted(std::string_view name) {
  return !name.empty() && name.size() <= kMaxMetricNameBytes && is_utf8(name) &&
         std::ranges::none_of(name, [](unsigned char c) { return c < ' '; });
}

}  // namespace

std::optional<SparkplugTopic> SparkplugTopic::parse(std::string_view name) {
  std::array<std::string_view, 5> levels;
  std::size_t count = 0;
  for (; count < levels.size() && !name.empty(); ++count) {
    levels.at(count) = name.substr(0, name.find('/'));
    if (levels.at(count).empty() || (count == 0 && levels[0] != "spBv1.0" && !levels[0].ends_with(".spBv1.0")))
      return std::nullopt;
    name.remove_prefix(std::min(name.size(), levels.at(count).size() + 1));
  }
  if (!name.empty() || count < 4 || levels[2].front() != (count == 4 ? 'N' : 'D')) return std::nullopt;
  const std::string_view kind = levels[2].substr(1);
  if (kind != "BIRTH" && kind != "DATA" && kind != "DEATH" && kind != "CMD") return std::nullopt;
  return SparkplugTopic{levels[1], levels[2], levels[3], levels[4]};
}

bool ProtobufFields::next() {
  if (rest_.empty() || has_failed_) return false;
  ByteReader in(Bytes::literal(rest_));
  const std::uint64_t tag = in.varint(), wire_type = tag & 7;
  number = tag >> 3;
  has_length = wire_type == 2;
  bytes = has_length ? in.take_view(in.varint()) : std::string_view();
  integer = wire_type == 0   ? in.varint()
            : wire_type == 1 ? byteswap_integer(in.u64())
            : wire_type == 5 ? byteswap_integer(in.u32())
                             : 0;
  has_failed_ = in.failed() || number == 0 || (wire_type > 2 && wire_type != 5);
  rest_.remove_prefix(in.position());
  return !has_failed_;
}

SparkplugBirths::Metric SparkplugBirths::read_metric(std::string_view message) {
  Metric metric;
  for (ProtobufFields field(message); field.next();) {
    if (field.number == sparkplug_field::name) metric.name = field.bytes;
    if (field.number == sparkplug_field::alias) metric.alias = field.integer;
    if (field.number == sparkplug_field::datatype) metric.type = field.integer;
  }
  return metric;
}

void SparkplugBirths::forget(const std::string& prefix) {
  for (auto at = births_.lower_bound(prefix); at != births_.end() && at->first.starts_with(prefix);
       at = births_.erase(at))
    bytes_ -= at->second.bytes;
}

void SparkplugBirths::remember(const std::string& key, std::string_view payload) {
  if (bytes_ >= kMaxBirthBytes) return;
  Birth& birth = births_[key];
  birth.bytes = key.size() + 2 * kBytesOfEntry;
  for (ProtobufFields field(payload); field.next() && bytes_ + birth.bytes < kMaxBirthBytes;) {
    const Metric metric = field.number == sparkplug_field::metrics ? read_metric(field.bytes) : Metric();
    if (!can_be_noted(metric.name)) continue;
    birth.types[std::string(metric.name)] = metric.type;
    if (metric.alias) birth.names[*metric.alias] = metric.name;
    birth.bytes += (metric.alias ? 2 : 1) * (kBytesOfEntry + metric.name.size());
  }
  bytes_ += birth.bytes;
}

std::vector<std::string> SparkplugBirths::note(const SparkplugTopic& topic, std::string_view payload) {
  std::string key;
  for (const std::string_view level : {topic.group, topic.edge_node, topic.device})
    if (!level.empty()) key.append(level).push_back('/');
  if (topic.type.ends_with("BIRTH")) {
    forget(key);
    remember(key, payload);
    return {};
  }
  const auto birth = births_.find(key);
  if (birth == births_.end()) return {};
  const auto& [names, types, bytes] = birth->second;
  std::vector<std::string> notes(1);
  bool is_needed = false;
  for (ProtobufFields field(payload); field.next();) {
    if (field.number != sparkplug_field::metrics) continue;
    if (notes.back().size() >= kMaxNoteBytes && notes.size() == kMaxNotes) break;
    if (notes.back().size() >= kMaxNoteBytes) notes.emplace_back();
    const Metric metric = read_metric(field.bytes);
    const auto named = metric.name.empty() && metric.alias ? names.find(*metric.alias) : names.end();
    const auto type = types.find(named == names.end() ? metric.name : named->second);
    if (type != types.end()) notes.back() += std::to_string(type->second);
    if (named != names.end()) notes.back().append(" ").append(named->second);
    notes.back().push_back('\n');
    is_needed |= named != names.end() || (metric.type == 0 && type != types.end());
  }
  return is_needed ? notes : std::vector<std::string>();
}

}  // namespace braid::mqtt
