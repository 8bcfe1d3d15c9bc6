// Braid, Apache-2.0.
//
// A database's option `url` stands for its host, port, database, user and password, as providers hand them out.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "model/result.hpp"

namespace braid::connect::database {

/// Returns the options that the URL sets. `schemes` has blanks between them. An error never quotes the password.
Result<std::map<std::string, std::string>, std::string> options_of_url(std::string_view url, std::string_view schemes);

}  // namespace braid::connect::database
