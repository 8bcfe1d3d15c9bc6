// Braid, Apache-2.0.
//
// Encodes and decodes the body of a call from one list of fields per struct. Integers are varints, containers have
// their size in front, and `Bytes` travel beside the fields, which have their index. Include this only in the source
// file that has the lists.
//
// A list of fields has its length in front, so it can grow at its end. A reader skips the fields that it does not know,
// and leaves those that the writer did not know at the struct's defaults.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>

#include "actors/log/calls/call.hpp"
#include "actors/log/calls/form_describer.hpp"
#include "model/byte_io.hpp"

namespace braid::calls {

class FieldWriter {
 public:
  cluster::CallBody finish() {
    cluster::CallBody body;
    body.fields = out_.finish().compact();
    body.payloads = std::move(payloads_);
    return body;
  }

  template <class T>
  requires std::is_integral_v<T> || std::is_enum_v<T>
  void write(T value) { out_.zigzag64(static_cast<std::int64_t>(value)); }
  template <class Tag, class Representation>
  void write(StrongId<Tag, Representation> id) {
    write(id.value);
  }
  void write(const TopicId& id) {
    for (const std::uint8_t byte : id.bytes) out_.u8(byte);
  }
  void write(const std::string& text) { out_.sized(text); }
  void write(const Bytes& payload);
  template <class T>
  void write(const std::optional<T>& maybe) {
    write(maybe.has_value());
    if (maybe) write(*maybe);
  }
  template <class T>
  void write(const std::vector<T>& all) {
    out_.varint(all.size());
    for (const T& each : all) write(each);
  }
  template <class Key, class T>
  void write(const std::map<Key, T>& all) {
    out_.varint(all.size());
    for (const auto& [key, value] : all) write(key), write(value);
  }
  void write(const cluster::CallBody& nested) {
    out_.sized(nested.fields.view());
    write(nested.payloads);
  }
  template <class T>
  void write(const std::shared_ptr<T>& maybe) {
    write(maybe != nullptr);
    if (maybe) write(*maybe);
  }
  template <class First, class Second>
  void write(const std::pair<First, Second>& both) {
    write(both.first);
    write(both.second);
  }
  template <class... Kinds>
  void write(const std::variant<Kinds...>& one) {
    write(one.index());
    std::visit([this](const auto& value) { this->write(value); }, one);
  }
  template <HasWireForm T>
  void write(const T& value) {
    write(WireForm<T>::pack(value));
  }
  template <HasFields T>
  void write(const T& it) {
    const std::size_t start = begin_list();
    std::apply([&](auto... member) { (write(it.*member), ...); }, field_list<T>);
    end_list(start);
  }

 private:
  /// Reserves one byte for the length, and returns the position of the first field.
  std::size_t begin_list();
  /// Writes the length, and moves the fields if it needs more than one byte.
  void end_list(std::size_t start);

  ByteWriter out_{64};
  std::vector<Bytes> payloads_;
};

/// A failure sticks, and is asked for at the end. Each element of a container takes a byte and no payload is used
/// twice, so the memory that a body can claim is proportional to its size.
class FieldReader {
 public:
  explicit FieldReader(const cluster::CallBody& body) : in_(body.fields), payloads_(body.payloads) {}
  bool is_whole() const;

  template <class T>
  requires std::is_integral_v<T>
  void read(T& value) {
    const std::int64_t number = in_.zigzag64();
    value = static_cast<T>(number);
    has_failed_ |= static_cast<std::int64_t>(value) != number;
  }
  template <class T>
  requires std::is_enum_v<T>
  void read(T& value) {
    std::underlying_type_t<T> number{};
    read(number);
    value = static_cast<T>(number);
    has_failed_ |= last_value<T> && (value < T{} || value > *last_value<T>);
  }
  template <class Tag, class Representation>
  void read(StrongId<Tag, Representation>& id) {
    read(id.value);
  }
  void read(TopicId& id) {
    for (std::uint8_t& byte : id.bytes) byte = in_.u8();
  }
  void read(std::string& text) { text = in_.take_sized(); }
  void read(Bytes& payload);
  template <class T>
  void read(std::optional<T>& maybe) {
    bool has_value = false;
    read(has_value);
    if (has_value) read(maybe.emplace());
  }
  template <class T>
  void read(std::vector<T>& all) {
    for (std::uint64_t left = in_.varint(); left > 0 && is_sound(); --left) read(all.emplace_back());
  }
  template <class Key, class T>
  void read(std::map<Key, T>& all) {
    for (std::uint64_t left = in_.varint(); left > 0 && is_sound(); --left) {
      Key key{};
      read(key);
      read(all[key] = {});
    }
  }
  void read(std::vector<bool>& all) {
    for (std::uint64_t left = in_.varint(); left > 0 && is_sound(); --left) {
      bool each = false;
      read(each);
      all.push_back(each);
    }
  }
  void read(cluster::CallBody& nested) {
    nested.fields = Bytes::copy(in_.take_sized());
    read(nested.payloads);
  }
  template <class T>
  void read(std::shared_ptr<T>& maybe) {
    bool has_value = false;
    read(has_value);
    if (!has_value) return;
    const auto value = std::make_shared<std::remove_const_t<T>>();
    read(*value);
    maybe = value;
  }
  template <class First, class Second>
  void read(std::pair<First, Second>& both) {
    read(both.first);
    read(both.second);
  }
  template <class... Kinds>
  void read(std::variant<Kinds...>& one) {
    std::size_t index = 0, place = 0;
    read(index);
    has_failed_ |= index >= sizeof...(Kinds);
    ((place++ == index ? read(one.template emplace<Kinds>()) : void()), ...);
  }
  template <HasWireForm T>
  void read(T& value) {
    typename WireForm<T>::Form form{};
    read(form);
    value = WireForm<T>::unpack(std::move(form));
  }
  template <HasFields T>
  void read(T& it) {
    const std::size_t end = begin_list();
    std::apply([&](auto... member) { ((in_.position() < end ? read(it.*member) : void()), ...); }, field_list<T>);
    end_list(end);
  }

 private:
  bool is_sound() const { return !has_failed_ && !in_.failed(); }
  /// Reads the length of a list of fields, and returns the position at which the list ends.
  std::size_t begin_list();
  /// Skips the fields that this build does not know.
  void end_list(std::size_t end);

  ByteReader in_;
  std::span<const Bytes> payloads_;
  std::size_t next_payload_ = 0;
  bool has_skipped_ = false;  ///< Skipped fields may have had payloads, so from then on the indexes can have gaps.
  bool has_failed_ = false;
};

template <class T>
cluster::CallBody encode(const T& value) {
  FieldWriter writer;
  writer.write(value);
  return writer.finish();
}

template <class T>
std::optional<T> decode(const cluster::CallBody& body) {
  FieldReader reader(body);
  T value{};
  reader.read(value);
  return reader.is_whole() ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace braid::calls

/// Declares the fields of a struct that is part of a request or a reply. Use it in the namespace `braid::calls`.
#define BRAID_FIELDS(Struct, ...)                                         \
  template <>                                                             \
  inline constexpr FieldTexts field_texts<Struct>{#Struct, #__VA_ARGS__}; \
  template <>                                                             \
  inline constexpr auto field_list<Struct> = [] {                         \
    using S [[maybe_unused]] = Struct;                                    \
    return std::make_tuple(__VA_ARGS__);                                  \
  }()
/// Compiles `encode` and `decode` for a request or a reply whose fields are declared.
#define BRAID_CALL_BODY(Struct)                     \
  BRAID_REGISTER_FORM(Struct);                      \
  template cluster::CallBody encode(const Struct&); \
  template std::optional<Struct> decode(const cluster::CallBody&)
/// Does both.
#define BRAID_CALL_FIELDS(Struct, ...) \
  BRAID_FIELDS(Struct, __VA_ARGS__);   \
  BRAID_CALL_BODY(Struct)
