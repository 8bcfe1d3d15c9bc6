// Braid, Apache-2.0.
//
// A publication says whose changes the server sends. Here it is made, and what its tables have so far is read.
#pragma once

#include "connect/postgresql/change_events.hpp"
#include "connect/postgresql/connection.hpp"

namespace braid::connect::postgresql {

/// The statement that makes the publication, or none if it is there. Throws Unavailable if it cannot be as `tables`
/// says.
std::optional<Statement> statement_to_publish(Connection& connection, const Options& options);

/// Fills in the values that the row lacks from the table as it is now. If the row has changed since, later events say
/// so. False if the table has no such row.
bool read_absent_values(Connection& connection, const Relation& relation, Tuple& row);

/// The rows of a publication, as the transaction that the connection is in sees them.
class Snapshot {
 public:
  Snapshot(Connection& connection, const Task& task, std::uint64_t lsn);

  bool has_ended() const { return !row_; }
  void add_next_row(ChangeEvents& events, std::vector<Item>& items);

 private:
  void read_ahead();

  Connection& connection_;
  const Task& task_;
  ChangeEvents::Transaction moment_;
  std::vector<Cells> tables_;  ///< that have not been begun, the next at the back
  Relation relation_;
  std::optional<Cells> row_;
};

}  // namespace braid::connect::postgresql
