// Braid, Apache-2.0.
//
// The table of commands for people: as `--help`, as man pages, and as docs/commands.md.
#pragma once

#include <string>

#include "apps/braid/table.hpp"

namespace braid::cli {

std::string help_of_all();
std::string help_of_noun(std::string_view noun);
std::string help_of(const Command& command);

/// Each once, in the order of the table.
std::vector<std::string_view> first_words();
/// Of the commands that begin with this word; with an empty one the page that names all.
std::string man_page(std::string_view first_word);
std::string commands_reference();

}  // namespace braid::cli
