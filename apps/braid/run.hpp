// Braid, Apache-2.0.
#pragma once

#include <ostream>
#include <span>
#include <string>

#include "apps/braid/table.hpp"

namespace braid::cli {

/// Reads the command line and runs what it names; the exit code. `has_terminal`: somebody is there who can be asked.
int run(int count, const char* const* words, std::ostream& out, std::ostream& err, bool has_terminal = false);

/// The command that `words` begin with, which loses its name; null if they name none.
const Command* take_command(std::span<const std::string>& words);
/// The option that a word such as "-p", "-p3", "--partitions" or "--partitions=3" names; null if there is none.
const Option* find_option(const Command& command, std::string_view word);
/// Not "-", nor a negative number.
bool looks_like_option(std::string_view word);

}  // namespace braid::cli
