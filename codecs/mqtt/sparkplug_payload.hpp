// Braid, Apache-2.0.
//
// The payloads of Sparkplug B (Sparkplug 3.0, chapter 6), which are Protobuf messages.
//
// A birth gives each metric a name, a type and perhaps an alias. Later messages may have only the alias. So the broker
// remembers the births of a connection, and adds a header with what each later message leaves out. Whoever reads the
// record, at any time and at any site, then needs nothing else.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace braid::mqtt {

/// Its value is a line for each metric: the number of its type, and if its name is left out, a space and that name. A
/// line is empty if nothing is known. A long list takes several headers.
inline constexpr std::string_view kSparkplugHeader = "braid.sparkplug";

struct SparkplugTopic {
  std::string_view group, type, edge_node, device;

  /// Nothing for any other MQTT topic, and for STATE, whose payload is JSON. A tenant's prefix is allowed.
  static std::optional<SparkplugTopic> parse(std::string_view name);
};

/// Reads the fields of a Protobuf message, one after the other.
class ProtobufFields {
 public:
  explicit ProtobufFields(std::string_view message) : rest_(message) {}

  /// False at the end, and at anything malformed.
  bool next();
  bool has_failed() const { return has_failed_; }

  std::uint64_t number = 0;
  std::uint64_t integer = 0;  ///< A varint, or the bits of a field of fixed size.
  std::string_view bytes;     ///< Of a field with a length.
  bool has_length = false;

 private:
  std::string_view rest_;
  bool has_failed_ = false;
};

/// The numbers of some fields of the messages Payload and Metric.
namespace sparkplug_field {
inline constexpr std::uint64_t metrics = 2, name = 1, alias = 2, datatype = 4;
}

class SparkplugBirths {
 public:
  /// Remembers a birth. For another message, it returns the values of kSparkplugHeader, if it needs any.
  std::vector<std::string> note(const SparkplugTopic& topic, std::string_view payload);
  std::size_t memory_bytes() const { return bytes_; }

 private:
  struct Metric {
    std::string_view name;
    std::optional<std::uint64_t> alias;
    std::uint64_t type = 0;
  };
  /// Of an edge node or one of its devices.
  struct Birth {
    std::map<std::uint64_t, std::string> names;
    std::map<std::string, std::uint64_t, std::less<>> types;
    std::size_t bytes = 0;
  };
  static Metric read_metric(std::string_view message);
  void remember(const std::string& key, std::string_view payload);
  void forget(const std::string& prefix);

  std::map<std::string, Birth> births_;  ///< By GROUP/NODE/ and GROUP/NODE/DEVICE/.
  std::size_t bytes_ = 0;
};

}  // namespace braid::mqtt
