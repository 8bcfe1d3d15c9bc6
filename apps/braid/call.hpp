// Braid, Apache-2.0.
//
// One run of a command: what the command line said, the broker that it asks, and where its answer goes, as a table for
// people or as JSON or YAML for scripts. Whatever keeps a command from going on throws a Failure, which `run` reports.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <ostream>

#include "apps/braid/client.hpp"
#include "apps/braid/output.hpp"
#include "apps/braid/table.hpp"

namespace braid::cli {

class Call {
 public:
  /// `has_terminal`: somebody is there who can be asked.
  Call(const Command& called, std::ostream& output, std::ostream& errors, bool has_terminal)
      : command(called), out(output), err(errors), has_terminal_(has_terminal) {}

  const Command& command;
  std::ostream &out, &err;
  std::vector<std::string> operands;
  std::multimap<std::string_view, std::string> options;
  int exit_code = exit_code::ok;

  bool has(std::string_view option) const { return options.contains(option); }
  std::string text(std::string_view option, std::string_view otherwise = {}) const;
  std::vector<std::string> all(std::string_view option) const;
  /// Of an option that takes NAME=VALUE.
  std::vector<std::pair<std::string, std::string>> pairs(std::string_view option) const;
  std::int64_t number(std::string_view option, std::int64_t otherwise, std::int64_t least,
                      std::int64_t most = INT32_MAX) const;
  std::int64_t duration_ms(std::string_view option, std::int64_t otherwise) const;
  void exclude(std::string_view option, std::string_view other) const;
  /// On a terminal, unless `--yes` was said.
  void confirm(const std::string& question) const;

  /// Makes the value of `--file` the first operand. Exactly one of the two has to be given.
  void take_file_operand();
  bool has_terminal() const { return has_terminal_; }

  /// By the options, else BRAID_BROKER, else the context in use.
  const Place& place();
  AdminClient& admin();
  Json ask(const std::string& method, const std::string& path, const Json& body = {});
  /// The items of all pages of a list, which are in the member `list`.
  Json::Array ask_all(const std::string& path, std::string_view list);

  OutputForm form() const;
  /// `for_people` prints the table. Its name is the first operand.
  void show(const Json& answer, const std::function<void()>& for_people);
  void say(const Json& answer, const std::string& sentence);
  /// `items` are a part of `answer`. Their names are in the first column.
  void show_list(const Json& answer, std::span<const Json> items, const Columns& columns);
  void show_list(const Json::Array& items, const Columns& columns) { show_list(items, items, columns); }

 private:
  bool has_terminal_;
  std::optional<Place> place_;
  std::optional<AdminClient> admin_;
};

/// What `option` was given.
std::int64_t whole_number(std::string_view option, const std::string& text, std::int64_t least,
                          std::int64_t most = INT32_MAX);
/// "-" is the standard input.
std::string read_input(const std::string& file, std::size_t most_bytes = 16 << 20);
/// Windows and macOS do not tell `.yaml` from `.YAML`.
bool has_extension(const std::string& file, std::string_view extension);
/// As `read_input`, for a text (model/text_file.hpp).
std::string read_text(const std::string& file, std::size_t most_bytes = 16 << 20);
/// Empty when it is not set.
std::string from_environment(const char* name);

std::int64_t wall_clock_ms();
std::int64_t monotonic_us();

}  // namespace braid::cli
