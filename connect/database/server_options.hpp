// Braid, Apache-2.0.
//
// Where a database is, and how to log in: the same names in all families.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect::database {

/// What Driver::check() answers.
using Complaint = std::optional<std::pair<std::string, std::string>>;

/// `before`, then tls.enabled, tls.ca and tls.certificate, then `behind`.
std::vector<Option> around_tls_options(std::initializer_list<Option> before, std::initializer_list<Option> behind);
/// Those of an SQL server, and then `behind`.
std::vector<Option> sql_server_options(const char* usual_port, std::initializer_list<Option> behind);
Complaint check_tls_options(const Options& options);

/// tls.ca, or where the system keeps those whom it trusts.
std::string authorities_file(const Options& options);

}  // namespace braid::connect::database
