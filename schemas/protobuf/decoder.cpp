// Braid, Apache-2.0.
//
// Reads a payload by libprotobuf's descriptors (protobuf.dev, "Encoding"). Its dynamic messages would not do: two bytes
// make one of them with room for all its fields, which nothing bounds; and they keep a field of the wrong type as an
// unknown one, so that nearly any message would pass for any other.
#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <bit>

#include "schemas/protobuf/protobuf.hpp"
#include "schemas/row_type.hpp"

namespace braid::schemas::protobuf {
namespace {

using FieldOf = pb::FieldDescriptor;

enum class OnWire : std::uint8_t { varint, fixed64, counted, group, end_of_group, fixed32 };

OnWire wire_type_of(const FieldOf& field) {
  switch (field.type()) {
    case FieldOf::TYPE_DOUBLE:
    case FieldOf::TYPE_FIXED64:
    case FieldOf::TYPE_SFIXED64:
      return OnWire::fixed64;
    case FieldOf::TYPE_FLOAT:
    case FieldOf::TYPE_FIXED32:
    case FieldOf::TYPE_SFIXED32:
      return OnWire::fixed32;
    case FieldOf::TYPE_STRING:
    case FieldOf::TYPE_BYTES:
    case FieldOf::TYPE_MESSAGE:
      return OnWire::counted;
    case FieldOf::TYPE_GROUP:
      return OnWire::group;
    default:
      return OnWire::varint;
  }
}

Json unsigned_json(std::uint64_t number) {
  return number > INT64_MAX ? Json(Json::Value(Json::Number{std::to_string(number)}))
                            : Json(static_cast<std::int64_t>(number));
}

LogicalType logical_type_of(const pb::Descriptor& type) {
  const std::string& name = type.full_name();
  if (name == "google.protobuf.Timestamp") return LogicalType::timestamp_message;
  if (name == "google.type.Date") return LogicalType::date_message;
  if (name == "google.type.TimeOfDay") return LogicalType::time_message;
  if (name == "google.type.Decimal" || name == "confluent.type.Decimal") return LogicalType::decimal_message;
  return type.file()->name() == "google/protobuf/wrappers.proto" ? LogicalType::wrapper_message : LogicalType::none;
}

Json number_json(const FieldOf& field, std::uint64_t bits) {
  const auto low = static_cast<std::uint32_t>(bits);
  if (field.type() == FieldOf::TYPE_SINT32) return Input::unzigzag(low);
  if (field.type() == FieldOf::TYPE_SINT64) return Input::unzigzag(bits);
  switch (field.cpp_type()) {
    case FieldOf::CPPTYPE_DOUBLE:
      return real_json(std::bit_cast<double>(bits));
    case FieldOf::CPPTYPE_FLOAT:
      return real_json(std::bit_cast<float>(low));
    case FieldOf::CPPTYPE_BOOL:
      return bits != 0;
    case FieldOf::CPPTYPE_UINT32:
      return unsigned_json(low);
    case FieldOf::CPPTYPE_UINT64:
      return unsigned_json(bits);
    case FieldOf::CPPTYPE_INT64:
      return static_cast<std::int64_t>(bits);
    default:
      return static_cast<std::int32_t>(low);
  }
}

class Decoding {
 public:
  explicit Decoding(Work& work) : work_(work) {}

  void read_message(const pb::Descriptor& type, std::string_view bytes, const Step* at, Json* into) {
    work_.spend(2 + static_cast<std::size_t>(type.field_count()) / 4);
    const std::vector<Piece> pieces = pieces_of(type, bytes, at);
    Json::Object members;
    auto next = pieces.begin();
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldOf& field = *type.field(i);
      const auto first =
          std::exchange(next, std::find_if(next, pieces.end(), [&](const Piece& it) { return it.field != &field; }));
      if (first == next && field.is_required()) mismatch(at, in_quotes(field.name()) + " is missing");
      // The key and the value of a map are there even when they are not said.
      if (first == next && (!into || (field.has_presence() && !is_entry(type)))) continue;
      if (into) work_.spend(kStepsOfValue + field.name().size() / 4);
      const Step step(at, field.name());
      read_field(field, {first, next}, &step, into ? &members.emplace_back(field.name(), Json()).second : nullptr);
    }
    if (!into) return;
    *into = std::move(members);
    into->set_logical_type(logical_type_of(type));
  }

 private:
  /// A field as it stands on the wire, once.
  struct Piece {
    const FieldOf* field = nullptr;
    OnWire wire = OnWire::varint;
    std::uint64_t bits = 0;
    std::string_view bytes = "";
  };

  static bool is_entry(const pb::Descriptor& type) { return type.map_key() != nullptr; }

  Piece take(Input& input, OnWire wire, std::uint64_t number, const Step* at) {
    work_.spend(4);
    Piece piece{.wire = wire};
    if (wire == OnWire::varint)
      piece.bits = input.varint(at);
    else if (wire == OnWire::fixed64 || wire == OnWire::fixed32)
      piece.bits = input.little_endian(wire == OnWire::fixed64 ? 8 : 4, at);
    else if (wire == OnWire::counted)
      piece.bytes = input.take(input.varint(at), at);
    else if (wire == OnWire::group)
      piece.bytes = take_group(input, number, at);
    else
      mismatch(at, "it is not valid Protobuf: field " + std::to_string(number) + " has no wire type");
    return piece;
  }

  std::string_view take_group(Input& input, std::uint64_t number, const Step* at) {
    const Step step(at, number);
    for (const std::string_view all = input.rest();;) {
      const std::size_t length = all.size() - input.rest().size();
      const std::uint64_t tag = input.varint(at);
      if (tag == (number << 3 | static_cast<unsigned>(OnWire::end_of_group))) return all.substr(0, length);
      take(input, static_cast<OnWire>(tag & 7), tag >> 3, &step);
    }
  }

  /// In the order of the schema. Of a oneof, those of its last choice.
  std::vector<Piece> pieces_of(const pb::Descriptor& type, std::string_view bytes, const Step* at) {
    std::vector<Piece> pieces;
    for (Input input(bytes); !input.rest().empty();) {
      const std::uint64_t tag = input.varint(at);
      if (tag >> 3 == 0 || tag >> 3 > FieldOf::kMaxNumber)
        mismatch(at, "it is not valid Protobuf: a field has no number");
      const auto number = static_cast<int>(tag >> 3);
      Piece piece = take(input, static_cast<OnWire>(tag & 7), tag >> 3, at);
      if (!(piece.field = type.FindFieldByNumber(number))) {
        work_.spend(static_cast<std::size_t>(type.reserved_range_count() + type.extension_range_count()) / 16);
        if (type.IsReservedNumber(number) || type.IsExtensionNumber(number)) continue;
        mismatch(at, in_quotes(type.name()) + " has no field " + std::to_string(number));
      }
      if (piece.wire != wire_type_of(*piece.field) && !(piece.wire == OnWire::counted && piece.field->is_packable()))
        mismatch(at, in_quotes(piece.field->name()) + " is no " + piece.field->type_name());
      pieces.push_back(piece);
    }
    if (type.real_oneof_decl_count() > 0) drop_earlier_choices(type, pieces);
    const auto by_place = [](const Piece& a, const Piece& b) { return a.field < b.field; };
    if (!std::is_sorted(pieces.begin(), pieces.end(), by_place))
      std::stable_sort(pieces.begin(), pieces.end(), by_place);
    return pieces;
  }

  static void drop_earlier_choices(const pb::Descriptor& type, std::vector<Piece>& pieces) {
    struct Choice {
      const FieldOf* field = nullptr;
      bool is_over = false;
    };
    std::vector<Choice> choices(static_cast<std::size_t>(type.oneof_decl_count()));
    for (auto piece = pieces.rbegin(); piece != pieces.rend(); ++piece) {
      if (!piece->field->containing_oneof()) continue;
      Choice& choice = choices[static_cast<std::size_t>(piece->field->containing_oneof()->index())];
      if (!choice.field) choice.field = piece->field;
      if ((choice.is_over |= choice.field != piece->field)) piece->field = nullptr;
    }
    std::erase_if(pieces, [](const Piece& it) { return !it.field; });
  }

  void read_field(const FieldOf& field, std::span<const Piece> pieces, const Step* at, Json* into) {
    if (field.is_repeated()) return read_repeated(field, pieces, at, into);
    if (pieces.empty()) return read_one(field, {}, at, into);
    if (pieces.size() == 1 || !field.message_type()) {
      for (const Piece& piece : pieces) read_one(field, piece, at, into);
      return;
    }
    std::string merged;
    for (const Piece& piece : pieces) {
      work_.spend(piece.bytes.size() / 2);
      merged += piece.bytes;
    }
    read_one(field, {.bytes = merged}, at, into);
  }

  void read_repeated(const FieldOf& field, std::span<const Piece> pieces, const Step* at, Json* into) {
    Json::Array items;
    std::size_t count = 0;
    const std::size_t left_before = work_.left();
    const auto add = [&](const Piece& piece) {
      if (into) work_.spend(kStepsOfValue);
      const Step step(at, count++);
      read_one(field, piece, &step, into ? &items.emplace_back() : nullptr);
    };
    for (const Piece& piece : pieces)
      if (piece.wire == wire_type_of(field))
        add(piece);
      else
        for (Input packed(piece.bytes); !packed.rest().empty();) add(take(packed, wire_type_of(field), 0, at));
    if (into && field.is_map()) work_.spend(left_before - work_.left());  // its values are copied
    if (into) *into = field.is_map() ? map_of(items) : Json(std::move(items));
  }

  static Json map_of(const Json::Array& entries) {
    Json::Object members;
    for (const Json& entry : entries) {
      const Json& key = *entry.find("key");
      members.emplace_back(key.get<std::string>() ? *key.get<std::string>() : to_json(key), *entry.find("value"));
    }
    return without_repeated_names(std::move(members));
  }

  void read_one(const FieldOf& field, const Piece& piece, const Step* at, Json* into) {
    if (field.message_type()) return read_message(*field.message_type(), piece.bytes, at, into);
    if (field.type() == FieldOf::TYPE_STRING) return read_text(piece.bytes, at, into, work_);
    if (field.type() == FieldOf::TYPE_BYTES) return read_bytes(piece.bytes, into, work_);
    if (into) *into = number_json(field, piece.bits);
    if (!field.enum_type()) return;
    const auto number = static_cast<std::int32_t>(piece.bits);
    if (const pb::EnumValueDescriptor* value = field.enum_type()->FindValueByNumber(number)) {
      work_.spend(value->name().size() / 4);
      if (into) *into = value->name();
    } else if (field.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO3) {
      mismatch(at, in_quotes(field.enum_type()->name()) + " has no value " + std::to_string(number));
    }
  }

  Work& work_;
};

class ProtobufReader final : public PayloadReader {
 public:
  explicit ProtobufReader(std::unique_ptr<Schema> schema) : schema_(std::move(schema)) {}

  Language language() const override { return Language::protobuf; }
  std::string record_name(const Payload& payload) const override { return type_of(payload).full_name(); }
  void read(const Payload& payload, Json* into, Work& work) const override {
    Decoding(work).read_message(type_of(payload), payload.bytes, nullptr, into);
  }

 private:
  Json compute_row_type(const Payload& payload) const override { return row_type_of(type_of(payload)); }

  const pb::Descriptor& type_of(const Payload& payload) const {
    const pb::FileDescriptor& file = file_of(*schema_);
    if (!payload.message_name.empty()) {
      const std::string name(payload.message_name);
      const pb::Descriptor* named = file.FindMessageTypeByName(name);
      if (!named) named = file.pool()->FindMessageTypeByName(name);
      if (!named) mismatch(nullptr, "the schema has no message " + in_quotes(name));
      return *named;
    }
    static constexpr std::int64_t kFirst[] = {0};
    const pb::Descriptor* type = nullptr;
    for (const std::int64_t index :
         payload.message_indexes.empty() ? std::span<const std::int64_t>(kFirst) : payload.message_indexes) {
      if (index < 0 || index >= (type ? type->nested_type_count() : file.message_type_count()))
        mismatch(nullptr, "the schema has no message of the index " + std::to_string(index));
      type = type ? type->nested_type(static_cast<int>(index)) : file.message_type(static_cast<int>(index));
    }
    return *type;
  }

  const std::unique_ptr<Schema> schema_;
};

}  // namespace

std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<ProtobufReader>(parse(text, imports, work));
}

}  // namespace braid::schemas::protobuf
