// Braid, Apache-2.0.
#include "connect/postgresql/change_events.hpp"

#include <algorithm>
#include "config/json.hpp"
#include "connect/database/values.hpp"
#include "connect/postgresql/types.hpp"
#include "model/byte_io.hpp"

namespace braid::connect::postgresql {
namespace {

constexpr std::int64_t kYear2000Ms = 946'684'800'000;

void require_form(bool holds) {
  if (!holds) throw Unavailable("the server has sent a change that is malformed");
}

std::string read_name(ByteReader& reader) {
  std::string name;
  while (const std::uint8_t each = reader.u8()) name += static_cast<char>(each);
  return name;
}

Tuple read_tuple(ByteReader& reader, const Relation& relation) {
  Tuple tuple(relation.attributes.size());
  require_form(reader.u16() == tuple.size());
  for (auto& value : tuple) {
    const std::uint8_t kind = reader.u8();
    require_form(kind == 'n' || kind == 't' || kind == 'u');
    if (kind == 'n') value.emplace();
    if (kind == 't') value.emplace(std::string(reader.take_view(reader.u32())));
  }
  require_form(!reader.failed());
  return tuple;
}

std::string json_of(const database::Cell& cell, std::uint32_t type) {
  using Type = database::Column::Type;
  if (!cell) return "null";
  if (column_type(type) == Type::boolean) return *cell == "t" ? "true" : "false";
  // A `numeric` stays a string, since many readers of JSON would round it. So do NaN and Infinity.
  const Type kind = column_type(type);
  const bool is_number = (kind == Type::integer || kind == Type::float32 || kind == Type::float64) &&
                         cell->find_first_of("NI") == cell->npos;
  return is_number || column_type(type) == Type::json ? *cell : to_json(*cell);
}

enum class Part : std::uint8_t { key, before, after };

/// Debezium has every column in each row. The server leaves out an old row's other columns, and large values that are
/// unchanged.
std::string debezium_value(const Relation::Attribute& it, const std::optional<database::Cell>& cell, Part part,
                           const ChangeEvents::Style& style) {
  const DebeziumType type{it.type, it.modifier, it.is_array, style.encoding};
  if (cell && *cell) return debezium_json(**cell, type);
  if (!cell && part == Part::after) return debezium_placeholder(type);
  if (!it.is_required && !(it.has_default && style.writes_null_as_default)) return "null";
  return it.constant_default ? debezium_json(*it.constant_default, type) : debezium_zero(type, it.has_default);
}

/// `json_columns` receives the members of database::kJsonColumnsHeader, for an object that will start at `offset`.
std::string object_of(const Relation& relation, const Tuple* tuple, Part part, const ChangeEvents::Style& style,
                      std::size_t offset = 0, Json::Object* json_columns = nullptr) {
  if (!tuple) return "null";
  const bool is_debezium = style.encoding != ValueEncoding::text;
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < tuple->size(); ++i)
    if ((is_debezium || (*tuple)[i]) && (part != Part::key || relation.attributes[i].is_key)) order.push_back(i);
  if (part == Part::key)
    std::ranges::stable_sort(order, {}, [&](std::size_t i) { return relation.attributes[i].place_in_key; });
  std::string object = "{";
  for (const std::size_t i : order) {
    const Relation::Attribute& attribute = relation.attributes[i];
    object.append(object.size() > 1, ',').append(to_json(attribute.name)) += ':';
    if (is_debezium) {
      object += debezium_value(attribute, (*tuple)[i], part, style);
      continue;
    }
    const database::Cell& cell = *(*tuple)[i];
    if (json_columns && cell && column_type(attribute.type) == database::Column::Type::json &&
        (attribute.type == kJsonType || *cell == "null"))
      json_columns->emplace_back(attribute.name, Json::Array{static_cast<std::int64_t>(offset + object.size()),
                                                             static_cast<std::int64_t>(cell->size())});
    object += json_of(cell, attribute.type);
  }
  return object += '}';
}

}  // namespace

ChangeEvents::ChangeEvents(std::string_view database, bool has_tombstones, Describe describe, CompleteRow complete_row)
    : database_(to_json(database)),
      has_tombstones_(has_tombstones),
      describe_(std::move(describe)),
      complete_row_(std::move(complete_row)) {}

void ChangeEvents::read(std::string_view message, std::vector<Item>& items, std::uint64_t lsn) {
  change_lsn_ = lsn;
  ByteReader reader(Bytes::literal(message));  // no slice of it is kept
  const char kind = static_cast<char>(reader.u8());
  if (kind == 'R') {
    read_relation(reader);
  } else if (kind == 'B') {
    transaction_ = Transaction{reader.u64(), reader.i64() / 1000 + kYear2000Ms, reader.u32()};
  } else if (kind == 'C') {
    reader.skip(1 + 8);
    end_lsn_ = reader.u64();
    transaction_.reset();
  } else if (kind != 'O' && kind != 'Y') {  // an origin, and the name of a type
    require_form(transaction_.has_value());
    read_change(kind, reader, items);
  }
  require_form(!reader.failed());
}

void ChangeEvents::read_relation(ByteReader& reader) {
  const std::uint32_t oid = reader.u32();
  Relation relation{read_name(reader), read_name(reader)};
  relation.is_identity_full = reader.u8() == 'f';
  for (std::uint16_t left = reader.u16(); left > 0 && !reader.failed(); --left) {
    const bool is_key = reader.u8() & 1;
    relation.attributes.push_back({read_name(reader), reader.u32(), is_key, reader.i32()});
  }
  require_form(!reader.failed());
  if (relation.is_identity_full || style_.encoding != ValueEncoding::text) describe_(oid, relation);
  relations_.insert_or_assign(oid, std::move(relation));
}

const Relation& ChangeEvents::relation_of(ByteReader& reader) const {
  const auto found = relations_.find(reader.u32());
  require_form(found != relations_.end() && !reader.failed());
  return found->second;
}

void ChangeEvents::read_change(char kind, ByteReader& reader, std::vector<Item>& items) {
  if (kind == 'T') {
    std::uint32_t left = reader.u32();
    for (reader.skip(1); left > 0; --left)
      items.push_back(event('t', relation_of(reader), nullptr, nullptr, *transaction_));
    return;
  }
  const Relation& relation = relation_of(reader);
  std::uint8_t tag = reader.u8();
  std::optional<Tuple> before;
  if (tag == 'K' || tag == 'O') {
    before = read_tuple(reader, relation);
    for (std::size_t i = 0; i < before->size() && tag == 'K'; ++i)
      if (!relation.attributes[i].is_key) (*before)[i].reset();
    if (kind == 'D') return add_deletion(relation, *before, items);
    tag = reader.u8();
  }
  require_form(tag == 'N' && (kind == 'I' || kind == 'U'));
  Tuple after = read_tuple(reader, relation);
  bool has_new_key = false;
  for (std::size_t i = 0; before && i < after.size(); ++i) {
    if (!after[i]) after[i] = (*before)[i];
    has_new_key = has_new_key || (relation.attributes[i].is_key && after[i] != (*before)[i]);
  }
  // Under its new key the row may be in another partition, and whoever keeps rows by key has to drop the old one.
  if (has_new_key) add_deletion(relation, *before, items);
  if (has_new_key && complete_row_ && style_.encoding == ValueEncoding::text &&
      !std::ranges::all_of(after, [](const auto& each) { return each.has_value(); }))
    complete_row_(relation, after);
  const bool is_update = kind == 'U' && !has_new_key;
  items.push_back(
      event(is_update ? 'u' : 'c', relation, is_update && before ? &*before : nullptr, &after, *transaction_));
}

void ChangeEvents::add_deletion(const Relation& relation, const Tuple& before, std::vector<Item>& items) const {
  items.push_back(event('d', relation, &before, nullptr, *transaction_));
  if (has_tombstones_ && items.back().key)
    items.push_back({.topic = items.back().topic, .key = items.back().key, .time_ms = items.back().time_ms});
}

void ChangeEvents::add_row(const Relation& relation, const Tuple& row, const Transaction& snapshot,
                           std::vector<Item>& items) {
  items.push_back(event('r', relation, nullptr, &row, snapshot));
}

Item ChangeEvents::event(char op, const Relation& relation, const Tuple* before, const Tuple* after,
                         const Transaction& in) const {
  Item item{.topic = relation.schema + "." + relation.table, .time_ms = in.time_ms};
  if (std::string key = object_of(relation, after ? after : before, Part::key, style_); key != "{}" && key != "null")
    item.key = std::move(key);
  std::string& json = item.value.emplace(R"({"before":)");
  json.append(object_of(relation, before, Part::before, style_)).append(R"(,"after":)");
  Json::Object json_columns;
  json.append(object_of(relation, after, Part::after, style_, json.size(), &json_columns))
      .append(R"(,"op":")")
      .append(1, op);
  if (!json_columns.empty()) item.headers.emplace_back(database::kJsonColumnsHeader, to_json(std::move(json_columns)));
  json.append(R"(","ts_ms":)").append(std::to_string(in.time_ms));
  json.append(R"(,"source":{"connector":"postgresql","db":)").append(database_);
  json.append(R"(,"schema":)").append(to_json(relation.schema)).append(R"(,"table":)").append(to_json(relation.table));
  json.append(R"(,"txId":)").append(op == 'r' ? "null" : std::to_string(in.id));
  const bool is_debezium = style_.encoding != ValueEncoding::text;
  json.append(R"(,"lsn":)").append(std::to_string(is_debezium && op != 'r' ? change_lsn_ : in.commit_lsn));
  if (is_debezium) {
    const std::string times =
        R"(,"ts_us":)" + std::to_string(in.time_ms) + R"(000,"ts_ns":)" + std::to_string(in.time_ms) + "000000";
    json.append(R"(,"name":)").append(to_json(style_.source_name)).append(R"(,"xmin":null,"snapshot":)");
    json.append(op == 'r' ? R"("true")" : R"("false")").append(R"(,"ts_ms":)").append(std::to_string(in.time_ms));
    json.append(times).append(R"(},"transaction":null)").append(times);
  }
  json.append(is_debezium ? "}" : "}}");
  return item;
}

}  // namespace braid::connect::postgresql
