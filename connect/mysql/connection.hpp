// Braid, Apache-2.0.
//
// A session with MySQL, MariaDB or what speaks as they do, through MariaDB's client library.
#pragma once

#include "connect/database/sql_session.hpp"

namespace braid::connect::mysql {

/// For Driver::check_node.
void require_library(const Options& options);
std::unique_ptr<database::SqlSession> open_session(const Options& options);

}  // namespace braid::connect::mysql
