// Braid, Apache-2.0.
//
// From words to a call, by the table.
#include "apps/braid/run.hpp"

#include <algorithm>

#include "apps/braid/call.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/help.hpp"
#include "config/suggest.hpp"

namespace braid::cli {
namespace {

bool is_help(std::string_view word) {
  return word == "-h" || word == "--help";
}

bool is_among(std::string_view choices, std::string_view word) {
  const auto all = split(choices, '|');
  return std::find(all.begin(), all.end(), word) != all.end();
}

void check_choice(const std::string& of, std::string_view choices, const std::string& word) {
  if (choices.find('|') != std::string_view::npos && !is_among(choices, word))
    fail_usage(of + "expected one of " + std::string(choices) + ", not '" + word + "'");
}

std::string did_you_mean(std::string_view word, const std::vector<std::string_view>& known, const char* dashes = "") {
  const std::string_view nearest = nearest_name(word, known);
  return nearest.empty() ? "" : ", did you mean '" + (dashes + std::string(nearest)) + "'?";
}

[[noreturn]] void fail_unknown_option(const Command& command, const std::string& word) {
  if (command.noun() == "topic" && (word.starts_with("--replica") || word == "-r"))
    fail_usage(
        "replication is cluster-wide, so omit " + word.substr(0, word.find('=')) +
        ": all topics have the number of replicas that the setting cluster.replicas gives, and one on a single node");
  std::vector<std::string_view> known;
  for (const Option& option : command.options) known.push_back(option.name);
  fail_usage("unknown option '" + word + "'" + did_you_mean(word.substr(2), known, "--"));
}

void take_option(Call& call, const Option* option, std::string value) {
  // Who knows kcat or rpk says `-o` for the offset, and no offset is called as a form of output is.
  if (const Option* offset = call.command.option("offset");
      offset && option->name == "output" && !is_among(option->value, value))
    option = offset;
  const std::string dashed = "--" + std::string(option->name);
  if (call.has(option->name) && !option->repeats) fail_usage(dashed + " is given twice");
  check_choice(dashed + ": ", option->value, value);
  if ((option->name == "ca" || option->name == "certificate" || option->name == "key") && !exists(value))
    fail_usage(dashed + ": there is no file '" + value + "'");
  call.options.emplace(option->name, std::move(value));
}

void check_operands(const Call& call) {
  const auto wanted = split(call.command.operands, ' ');
  for (std::size_t i = 0; i < wanted.size() && !wanted[i].starts_with('['); ++i) {
    if (i >= call.operands.size() || call.operands[i].empty()) fail_usage("expected " + std::string(wanted[i]));
    check_choice("", wanted[i], call.operands[i]);
  }
  if (call.operands.size() > wanted.size() && call.command.operands.find("...") == std::string_view::npos)
    fail_usage("did not expect '" + call.operands[wanted.size()] + "'");
}

/// False when help is asked for.
bool read_words(Call& call, std::span<const std::string> words) {
  for (auto word = words.begin(); word != words.end(); ++word) {
    if (*word == "--") {
      call.operands.insert(call.operands.end(), word + 1, words.end());
      break;
    }
    if (is_help(*word)) return false;
    if (!looks_like_option(*word)) {
      call.operands.push_back(*word);
      continue;
    }
    const Option* option = find_option(call.command, *word);
    if (!option) fail_unknown_option(call.command, *word);
    const std::size_t value_at = word->starts_with("--") ? std::min(word->find('='), word->size()) + 1 : 2;
    const bool has_value = word->size() > (value_at == 2 ? 2 : value_at - 1);
    if (option->value.empty() && has_value) fail_usage("--" + std::string(option->name) + " takes no value");
    if (!option->value.empty() && !has_value && word + 1 == words.end())
      fail_usage(*word + ": expected " + std::string(option->value));
    take_option(call, option, option->value.empty() ? "" : has_value ? word->substr(value_at) : *++word);
  }
  check_operands(call);
  for (const Option& option : call.command.options)
    if (option.is_needed && !call.has(option.name)) fail_usage("expected " + std::string(option.form));
  return true;
}

/// The words name no command.
int help_or_complain(std::span<const std::string> words, std::ostream& out, std::ostream& err) {
  const std::string noun = words.empty() || commands_of(words.front()).empty() ? "" : words.front();
  words = words.subspan(noun.empty() ? 0 : 1);
  if (words.empty() || is_help(words.front())) {
    (words.empty() ? err : out) << (noun.empty() ? help_of_all() : help_of_noun(noun));
    return words.empty() ? exit_code::usage : exit_code::ok;
  }
  std::vector<std::string_view> known;
  for (const Command& command : commands())
    if (noun.empty() || command.noun() == noun) known.push_back(noun.empty() ? command.noun() : command.verb());
  err << "braid: unknown command '" << words.front() << "'" << did_you_mean(words.front(), known) << "\nSee `braid "
      << noun << (noun.empty() ? "" : " ") << "--help`.\n";
  return exit_code::usage;
}

}  // namespace

bool looks_like_option(std::string_view word) {
  return word.size() > 1 && word.front() == '-' && (word[1] < '0' || word[1] > '9');
}

const Option* find_option(const Command& command, std::string_view word) {
  if (!looks_like_option(word)) return nullptr;
  if (word.starts_with("--")) return command.option(word.substr(2, word.find('=') - 2));
  for (const Option& option : command.options)
    if (option.letter == word[1]) return &option;
  return nullptr;
}

const Command* take_command(std::span<const std::string>& words) {
  if (words.empty()) return nullptr;
  const std::string second = words.size() > 1 ? words[1] : "";
  const std::string verbs = second == "ls" ? "list" : second == "rm" ? "delete remove" : second;
  for (const std::string_view verb : split(verbs, ' '))
    if (const Command* command = find_command(words.front() + ' ' + std::string(verb)))
      return words = words.subspan(2), command;
  const Command* command = find_command(words.front() == "--version" ? "version" : words.front());
  if (command) words = words.subspan(1);
  return command;
}

int run(int count, const char* const* words, std::ostream& out, std::ostream& err, bool has_terminal) {
  std::vector<std::string> all(words + std::min(count, 1), words + count);
  if (!all.empty() && all.front() == "help") {
    all.erase(all.begin());
    all.push_back("--help");
  }
  std::span<const std::string> rest = all;
  const Command* command = take_command(rest);
  if (!command) return help_or_complain(rest, out, err);
  Call call(*command, out, err, has_terminal);
  try {
    if (read_words(call, rest))
      command->run(call);
    else
      out << help_of(*command);
    if (!out.flush()) fail("the output cannot be written");
  } catch (const Failure& failure) {
    if (!failure.text.empty()) print_table(err, {{"braid: " + failure.text}});
    if (failure.exit_code == exit_code::usage) err << "See `braid " << command->name << " --help`.\n";
    return failure.exit_code;
  }
  return call.exit_code;
}

}  // namespace braid::cli
