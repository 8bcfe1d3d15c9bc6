// Braid, Apache-2.0.
//
// The sink of all who speak SQL: a batch is a transaction, and with `positions` that has the batch's end in it too.
#pragma once

#include "connect/database/server_options.hpp"
#include "connect/database/sql_session.hpp"

namespace braid::connect::database {

/// A family's own options, and behind them those of the sink.
std::vector<Option> with_sql_options(std::vector<Option> own);
Complaint check_sql_options(const Options& options);

std::unique_ptr<Sink> open_sql_sink(std::unique_ptr<SqlSession> session, const Task& task);

}  // namespace braid::connect::database
