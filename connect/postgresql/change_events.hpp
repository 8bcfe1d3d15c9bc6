// Braid, Apache-2.0.
//
// From what the plugin pgoutput sends (the manual's "Logical Replication Message Formats", version 1) to messages in
// the shape that Debezium's users know: {"before", "after", "op", "ts_ms", "source"}, keyed by the row's key.
#pragma once

#include <functional>

#include "connect/database/sql_session.hpp"
#include "connect/postgresql/debezium_values.hpp"

namespace braid {
class ByteReader;
}

namespace braid::connect::postgresql {

struct Relation {
  struct Attribute {
    std::string name;
    std::uint32_t type = 0;
    bool is_key = false;
    std::int32_t modifier = -1;  ///< This holds the precision or scale of the type, if the column has one.
    // The catalog adds the rest for Debezium's encoding (table_facts.hpp).
    std::int32_t place_in_key = 0;
    bool is_array = false;  ///< `type` is then that of its elements.
    bool is_required = false;
    bool has_default = false;
    database::Cell constant_default = {};
  };
  std::string schema, table;
  std::vector<Attribute> attributes = {};
  bool is_identity_full = true;  ///< The server has not marked the key.
};

/// By attribute. Nothing where the server has not said: a large value that is unchanged, or more than an old row's key.
using Tuple = std::vector<std::optional<database::Cell>>;

class ChangeEvents {
 public:
  struct Transaction {
    std::uint64_t commit_lsn = 0;
    std::int64_t time_ms = 0;
    std::uint32_t id = 0;
  };
  /// Adds what the catalog knows. With REPLICA IDENTITY FULL the server calls every column a key, so this has to mark
  /// those that are.
  using Describe = std::function<void(std::uint32_t oid, Relation& relation)>;
  struct Style {
    ValueEncoding encoding = ValueEncoding::text;
    bool writes_null_as_default = false;
    std::string source_name = {};
  };

  /// The server leaves out large values that an update did not change. This fetches them for a row with a new key.
  using CompleteRow = std::function<void(const Relation& relation, Tuple& row)>;
  ChangeEvents(std::string_view database, bool has_tombstones, Describe describe, CompleteRow complete_row = {});

  void write_as(Style style) { style_ = std::move(style); }

  /// Adds what a message of the plugin yields. Throws Unavailable for one that is malformed.
  void read(std::string_view message, std::vector<Item>& items, std::uint64_t lsn = 0);
  /// A row of the snapshot.
  void add_row(const Relation& relation, const Tuple& row, const Transaction& snapshot, std::vector<Item>& items);

  /// The one that has begun and not ended.
  const std::optional<Transaction>& transaction() const { return transaction_; }
  /// Behind the last one that has ended.
  std::uint64_t end_lsn() const { return end_lsn_; }

 private:
  void read_relation(ByteReader& reader);
  void read_change(char kind, ByteReader& reader, std::vector<Item>& items);
  const Relation& relation_of(ByteReader& reader) const;
  Item event(char op, const Relation& relation, const Tuple* before, const Tuple* after, const Transaction& in) const;
  void add_deletion(const Relation& relation, const Tuple& before, std::vector<Item>& items) const;

  std::string database_;  ///< as JSON
  bool has_tombstones_;
  Style style_;
  std::uint64_t change_lsn_ = 0;
  Describe describe_;
  CompleteRow complete_row_;
  std::map<std::uint32_t, Relation> relations_;
  std::optional<Transaction> transaction_;
  std::uint64_t end_lsn_ = 0;
};

}  // namespace braid::connect::postgresql
