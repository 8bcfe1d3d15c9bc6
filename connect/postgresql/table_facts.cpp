// Braid, Apache-2.0.
#include "connect/postgresql/table_facts.hpp"

#include <string>

namespace braid::connect::postgresql {
namespace {

std::uint32_t oid_in(const Cell& cell) {
  return static_cast<std::uint32_t>(std::stoul(cell.value()));
}

}  // namespace

TableFacts::TableFacts(Connection& connection, const Task& task, const std::string& oid)
    : task_(task), is_debezium_(task.options.text("encoding") == "debezium") {
  // Debezium knows no defaults of arrays and bytes. A constant is a number, a boolean, or a text with its type.
  const std::string query =
      std::string(
          "SELECT attname, atttypid, array_position(i.indkey[0:i.indnkeyatts - 1], attnum), attnotnull,"
          " atthasdef AND typcategory <> 'A' AND atttypid <> 17, format_type(atttypid, atttypmod),"
          " (regexp_match(pg_get_expr(adbin, adrelid), $r$^([0-9.]+|true|false|'([^']|'')*')(::[^'()]+)?\\Z$r$))[1]"
          " FROM pg_class c JOIN pg_attribute ON attrelid = c.oid JOIN pg_type t ON t.oid = atttypid"
          " LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum LEFT JOIN pg_index i ON ") +
      kIdentityIndex + " WHERE attnum > 0 AND NOT attisdropped AND c.oid = " + connection.literal(oid);
  for (const Cells& row : connection.ask({query})) {
    Relation::Attribute& column = columns_[row.at(0).value()];
    column.is_key = row.at(2).has_value();
    if (!is_debezium_) continue;
    read_type(connection, oid_in(row.at(1)));
    column.place_in_key = std::stoi(row.at(2).value_or("0"));
    column.is_required = row.at(3) == "t";
    column.has_default = row.at(4) == "t";
    if (const Cell& constant = row.at(6); constant && column.has_default)
      column.constant_default = connection.ask({"SELECT " + *constant + "::" + row.at(5).value()}).at(0).at(0);
  }
}

void TableFacts::read_type(Connection& connection, std::uint32_t oid) {
  if (oid == 0 || types_.contains(oid)) return;
  const auto rows = connection.ask(
      {"SELECT typbasetype, CASE WHEN typcategory = 'A' THEN typelem ELSE 0 END, typtypmod, typname,"
       " typtype = 'e' OR typname IN ('citext', 'ltree', 'point') OR (oid < 16384 AND typcategory <> 'G')"
       " FROM pg_type WHERE oid = " +
       std::to_string(oid)});
  if (rows.empty()) return;
  const Cells& row = rows.front();
  const Type& type = types_[oid] = {oid_in(row.at(0)), oid_in(row.at(1)), std::stoi(row.at(2).value()),
                                    row.at(3).value(), row.at(4) == "t"};
  read_type(connection, type.base != 0 ? type.base : type.element);
}

void TableFacts::apply_to(Relation& relation) const {
  for (Relation::Attribute& each : relation.attributes) {
    const auto known = columns_.find(each.name);
    // A column that has been renamed or dropped since stays as the server has described it.
    if (known == columns_.end() && !relation.is_identity_full) continue;
    const Relation::Attribute facts = known == columns_.end() ? Relation::Attribute() : known->second;
    if (relation.is_identity_full) each.is_key = facts.is_key;
    each.place_in_key = facts.place_in_key;
    each.is_required = facts.is_required;
    each.has_default = facts.has_default;
    each.constant_default = facts.constant_default;
    auto type = types_.find(each.type);
    for (; type != types_.end() && (type->second.base != 0 || type->second.element != 0);
         type = types_.find(each.type)) {
      each.is_array |= type->second.base == 0;
      each.type = type->second.base != 0 ? type->second.base : type->second.element;
      if (each.modifier < 0) each.modifier = type->second.modifier;
    }
    if (type != types_.end() && !type->second.is_like_debezium)
      task_.warn("columns of the type " + type->second.name + " are written as text, which Debezium does not do");
  }
}

}  // namespace braid::connect::postgresql
