// Braid, Apache-2.0.
#include "codecs/otlp/metrics.hpp"

#include <bit>
#include <cstdint>
#include <optional>

namespace braid::otlp {
namespace {

enum class Wire : std::uint8_t { varint = 0, fixed64 = 1, bytes = 2, fixed32 = 5 };

struct ProtoField {
  std::uint64_t tag = 0;
  std::uint64_t number = 0;  ///< its value, unless that is `bytes`
  std::string_view bytes;

  bool is(std::uint64_t field, Wire wire) const { return tag == (field << 3 | static_cast<std::uint8_t>(wire)); }
};

class MetricsReader {
 public:
  explicit MetricsReader(const std::function<void(const Point&)>& visit) : visit_(visit) {}

  bool read(std::string_view message) {
    each_part(message, 1, [&](std::string_view of_resource) {
      point_.attributes.clear();
      each_part(of_resource, 1, [&](std::string_view resource) { read_attributes(resource, 1); });
      each_part(of_resource, 2, [&](std::string_view of_scope) {
        each_part(of_scope, 2, [&](std::string_view metric) { read_metric(metric); });
      });
    });
    return is_good_;
  }

 private:
  std::uint64_t take_varint(std::string_view& rest) {
    std::uint64_t value = 0;
    for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(rest.front());
      rest.remove_prefix(1);
      value |= std::uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return value;
    }
    is_good_ = false;
    return 0;
  }
  std::string_view take_bytes(std::string_view& rest, std::uint64_t size) {
    is_good_ = is_good_ && size <= rest.size();
    const std::string_view taken = rest.substr(0, is_good_ ? size : 0);
    rest.remove_prefix(taken.size());
    return taken;
  }
  ProtoField take_field(std::string_view& rest) {
    ProtoField field;
    field.tag = take_varint(rest);
    const auto wire = static_cast<Wire>(field.tag & 7);
    if (wire == Wire::varint) {
      field.number = take_varint(rest);
    } else if (wire == Wire::bytes) {
      field.bytes = take_bytes(rest, take_varint(rest));
    } else if (wire == Wire::fixed64 || wire == Wire::fixed32) {
      const std::string_view little = take_bytes(rest, wire == Wire::fixed64 ? 8 : 4);
      for (std::size_t i = 0; i < little.size(); ++i)
        field.number |= std::uint64_t{static_cast<std::uint8_t>(little[i])} << 8 * i;
    } else {
      is_good_ = false;
    }
    return field;
  }
  template <class Visit>
  void each_field(std::string_view message, Visit visit) {
    while (is_good_ && !message.empty())
      if (const ProtoField field = take_field(message); is_good_) visit(field);
  }
  /// The texts or messages of that number.
  template <class Visit>
  void each_part(std::string_view message, std::uint64_t number, Visit visit) {
    each_field(message, [&](const ProtoField& field) {
      if (field.is(number, Wire::bytes)) visit(field.bytes);
    });
  }

  void read_attributes(std::string_view message, std::uint64_t number) {
    each_part(message, number, [&](std::string_view attribute) {
      std::string_view key;
      std::optional<std::string> text;
      each_part(attribute, 1, [&](std::string_view given) { key = given; });
      each_part(attribute, 2, [&](std::string_view any) {
        each_field(any, [&](const ProtoField& field) {
          if (field.is(1, Wire::bytes)) text = field.bytes.substr(0, Point::kMostValueBytes);
          if (field.is(2, Wire::varint)) text = field.number != 0 ? "true" : "false";
          if (field.is(3, Wire::varint)) text = std::to_string(static_cast<std::int64_t>(field.number));
        });
      });
      if (text && point_.attributes.size() < Point::kMostAttributes)
        point_.attributes.emplace_back(key, *std::move(text));
    });
  }

  void read_metric(std::string_view metric) {
    constexpr std::uint64_t gauge = 5, sum = 7, cumulative = 2;
    point_.name = {};
    point_.is_counter = false;
    each_part(metric, 1, [&](std::string_view name) { point_.name = name; });
    each_part(metric, gauge, [&](std::string_view points) { read_points(points); });
    each_part(metric, sum, [&](std::string_view points) {
      bool is_cumulative = false, is_monotonic = false;
      each_field(points, [&](const ProtoField& field) {
        if (field.is(2, Wire::varint)) is_cumulative = field.number == cumulative;
        if (field.is(3, Wire::varint)) is_monotonic = field.number != 0;
      });
      point_.is_counter = is_cumulative && is_monotonic;
      read_points(points);
    });
  }

  void read_points(std::string_view points) {
    const std::size_t of_resource = point_.attributes.size();
    each_part(points, 1, [&](std::string_view one) {
      std::optional<double> value;
      each_field(one, [&](const ProtoField& field) {
        if (field.is(4, Wire::fixed64)) value = std::bit_cast<double>(field.number);
        if (field.is(6, Wire::fixed64)) value = static_cast<double>(static_cast<std::int64_t>(field.number));
      });
      read_attributes(one, 7);
      point_.value = value.value_or(0);
      if (is_good_ && value) visit_(point_);
      point_.attributes.resize(of_resource);
    });
  }

  const std::function<void(const Point&)>& visit_;
  Point point_;
  bool is_good_ = true;
};

}  // namespace

bool read_metrics(std::string_view message, const std::function<void(const Point&)>& visit) {
  return MetricsReader(visit).read(message);
}

}  // namespace braid::otlp
