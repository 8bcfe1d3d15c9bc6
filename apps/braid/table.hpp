// Braid, Apache-2.0.
//
// The one table of commands. The parser, `--help`, the man pages, completion and docs/commands.md are made from it, and
// a test runs its examples. A new command is a row in table.cpp and a function in commands/.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace braid::cli {

class Call;

struct Option {
  /// `form` as help shows it: "-p, --partitions N". "..." behind the value: it may come several times. A value such as
  /// "a|b" lists all that it takes; TOPIC, GROUP, QUEUE, EXCHANGE, SETTING and CONTEXT are completed.
  Option(std::string_view shown_as, std::string_view about, bool needed = false);
  /// The same option, which also answers to the name that an earlier release gave it.
  Option formerly(std::string_view released_name) const;

  std::string_view form, text;
  std::string_view name, value;  ///< "partitions", "N"; a flag has no value
  std::string_view older_name;   ///< still accepted, but only the reference shows it
  char letter = 0;
  bool repeats = false, is_needed = false;
};
using Options = std::vector<Option>;

struct Command {
  std::string_view name;      ///< "topic create"
  std::string_view operands;  ///< "TOPIC [VALUE...]"
  void (*run)(Call&);
  std::string_view text;      ///< one line; what else has to be said follows behind it
  std::string_view examples;  ///< one in each line
  Options options = {};

  std::string_view noun() const { return name.substr(0, name.find(' ')); }
  std::string_view verb() const { return name.substr(std::min(name.size(), noun().size() + 1)); }
  std::string_view summary() const { return text.substr(0, text.find('\n')); }
  /// Null when it has none of that name.
  const Option* option(std::string_view option_name) const;
};

/// The first word of commands that have two.
struct Noun {
  std::string_view name, text;
};

/// In the order of the help.
std::span<const Command> commands();
std::span<const Noun> nouns();

/// Null when there is none. It also finds a command by its older name.
const Command* find_command(std::string_view name);
/// The name that an earlier release gave the command, or nothing. It still works, but only the reference shows it.
std::string_view older_name_of(const Command& command);
/// Those that begin with this word.
std::vector<const Command*> commands_of(std::string_view noun);

/// Without empty parts.
std::vector<std::string_view> split(std::string_view text, char between);

}  // namespace braid::cli
