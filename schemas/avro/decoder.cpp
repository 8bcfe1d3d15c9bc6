// Braid, Apache-2.0.
//
// Reads a payload with the schema that wrote it (Avro 1.12, "Binary Encoding"). Its JSON is the plain one that people
// write paths into, not Avro's own: a union is its branch's value.
#include <bit>
#include <utility>

#include "model/decimal.hpp"
#include "schemas/avro/avro.hpp"
#include "schemas/row_type.hpp"

namespace braid::schemas::avro {
namespace {

class Decoding {
 public:
  Decoding(std::string_view bytes, Work& work) : input_(bytes), work_(work) {}

  void read_all(const Type& type, Json* into) {
    read(type, nullptr, into);
    if (!input_.rest().empty())
      mismatch(nullptr, std::to_string(input_.rest().size()) + " bytes are left after its end");
  }

 private:
  void read(const Type& type, const Step* at, Json* into) {
    work_.spend(into ? kStepsOfValue : 1);
    const auto yield = [into](auto value) {
      if (into) *into = value;
    };
    switch (type.sort) {
      case Sort::null:
        return;
      case Sort::boolean:
        return yield(boolean(at));
      case Sort::int32:
      case Sort::int64:
        yield(integer(type.sort, at));
        return into ? into->set_logical_type(type.logical_type) : void();
      case Sort::float32: {
        const auto number = std::bit_cast<float>(static_cast<std::uint32_t>(input_.little_endian(4, at)));
        return into ? yield(real_json(number)) : void();
      }
      case Sort::float64:
        return yield(real_json(std::bit_cast<double>(input_.little_endian(8, at))));
      case Sort::string:
        return read_text(counted_bytes(at), at, into, work_);
      case Sort::bytes:
      case Sort::fixed:
        return read_binary(type, at, into);
      case Sort::enumeration: {
        const std::string_view symbol = type.symbols_in_order[index(type.symbols_in_order.size(), "symbol", at)];
        work_.spend(symbol.size() / 4);
        return yield(symbol);
      }
      case Sort::choice:
        return read(*type.parts[index(type.parts.size(), "branch", at)], at, into);
      case Sort::record:
        return read_record(type, at, into);
      case Sort::array:
        return read_array(*type.parts.front(), at, into);
      case Sort::map:
        return read_map(*type.parts.front(), at, into);
    }
  }

  bool boolean(const Step* at) {
    const std::uint64_t byte = input_.little_endian(1, at);
    if (byte > 1) mismatch(at, "a boolean is neither 0 nor 1");
    return byte == 1;
  }
  std::int64_t integer(Sort sort, const Step* at) {
    const std::int64_t number = input_.zigzag(at);
    if (sort == Sort::int32 && !std::in_range<std::int32_t>(number)) mismatch(at, "an int has more than 32 bits");
    return number;
  }
  std::size_t index(std::size_t count, const char* of, const Step* at) {
    const std::int64_t number = input_.zigzag(at);
    if (static_cast<std::uint64_t>(number) >= count)
      mismatch(at, std::string("there is no ") + of + ' ' + std::to_string(number));
    return static_cast<std::size_t>(number);
  }
  std::string_view counted_bytes(const Step* at) {
    const std::int64_t length = input_.zigzag(at);
    if (length < 0) mismatch(at, "a length is negative");
    return input_.take(static_cast<std::uint64_t>(length), at);
  }

  void read_binary(const Type& type, const Step* at, Json* into) {
    constexpr std::size_t kMostDecimalBytes = 1024;
    const std::string_view bytes =
        type.sort == Sort::fixed ? input_.take(static_cast<std::uint64_t>(type.size), at) : counted_bytes(at);
    if (!into || !type.scale) return read_bytes(bytes, into, work_);
    if (bytes.size() > kMostDecimalBytes) mismatch(at, "a decimal has more than 1024 bytes");
    work_.spend(bytes.size() * bytes.size() / 4 + static_cast<std::size_t>(*type.scale) / 4);
    *into = Json::Value(Json::Number{Decimal::from_unscaled(bytes, *type.scale).text(*type.scale)});
    into->set_logical_type(LogicalType::decimal);
  }

  void read_record(const Type& type, const Step* at, Json* into) {
    Json::Object members;
    for (const Field& field : type.fields) {
      if (into) work_.spend(field.name.size() / 4);
      const Step step(at, field.name);
      read(*field.type, &step, into ? &members.emplace_back(field.name, Json()).second : nullptr);
    }
    if (into) *into = std::move(members);
  }

  /// A negative count has the block's size behind it.
  template <class Item>
  void read_blocks(const Step* at, const Item& item) {
    while (const std::int64_t count = input_.zigzag(at)) {
      const std::int64_t size = count < 0 ? input_.zigzag(at) : 0;
      const std::size_t before = input_.rest().size();
      for (std::int64_t left = count; left != 0; left += count < 0 ? 1 : -1) item();
      if (count < 0 && std::cmp_not_equal(size, before - input_.rest().size()))
        mismatch(at, "a block is not as long as it says");
    }
  }

  void read_array(const Type& of, const Step* at, Json* into) {
    Json::Array items;
    std::size_t count = 0;
    read_blocks(at, [&] {
      const Step step(at, count++);
      read(of, &step, into ? &items.emplace_back() : nullptr);
    });
    if (into) *into = std::move(items);
  }

  void read_map(const Type& of, const Step* at, Json* into) {
    Json::Object members;
    read_blocks(at, [&] {
      const std::string_view name = counted_bytes(at);
      read_text(name, at, nullptr, work_);
      const Step step(at, name);
      read(of, &step, into ? &members.emplace_back(name, Json()).second : nullptr);
    });
    if (into) *into = without_repeated_names(std::move(members));
  }

  Input input_;
  Work& work_;
};

class AvroReader final : public PayloadReader {
 public:
  explicit AvroReader(std::unique_ptr<Schema> schema) : schema_(std::move(schema)) {}

  Language language() const override { return Language::avro; }
  std::string record_name(const Payload&) const override { return root_of(*schema_).name; }
  void read(const Payload& payload, Json* into, Work& work) const override {
    // Confluent's serializers write a payload that is only bytes without their length.
    const Type& root = root_of(*schema_);
    if (root.sort == Sort::bytes && !root.scale) return read_bytes(payload.bytes, into, work);
    Decoding(payload.bytes, work).read_all(root, into);
  }

 private:
  Json compute_row_type(const Payload&) const override { return row_type_of(root_of(*schema_)); }

  const std::unique_ptr<Schema> schema_;
};

}  // namespace

std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<AvroReader>(parse(text, imports, work));
}

}  // namespace braid::schemas::avro
