// Braid, Apache-2.0.
//
// Reads a password from the terminal without showing it.
#pragma once

#include <ostream>
#include <string>

namespace braid::cli {

/// Asks twice, and fails unless both answers are the same valid password.
std::string prompt_for_new_password(std::ostream& prompts, const std::string& user);

}  // namespace braid::cli
