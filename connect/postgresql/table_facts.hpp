// Braid, Apache-2.0.
//
// What only the catalog knows about a table's columns.
#pragma once

#include "connect/postgresql/change_events.hpp"
#include "connect/postgresql/connection.hpp"

namespace braid::connect::postgresql {

/// For a table `c`: the index `i` by which its rows are told apart.
inline constexpr const char* kIdentityIndex =
    "i.indrelid = c.oid AND CASE c.relreplident WHEN 'i' THEN i.indisreplident ELSE i.indisprimary END";

class TableFacts {
 public:
  /// The connection may be one for replication.
  TableFacts(Connection& connection, const Task& task, const std::string& oid);

  /// Marks the columns of the primary key, or of the index that stands in for it. For Debezium's encoding it also
  /// replaces domains and arrays by the types that they are made of, and adds the defaults.
  void apply_to(Relation& relation) const;

 private:
  struct Type {
    std::uint32_t base = 0, element = 0;
    std::int32_t modifier = -1;
    std::string name;
    bool is_like_debezium = true;
  };
  void read_type(Connection& connection, std::uint32_t oid);

  const Task& task_;
  const bool is_debezium_;
  std::map<std::string, Relation::Attribute> columns_;
  std::map<std::uint32_t, Type> types_;
};

}  // namespace braid::connect::postgresql
