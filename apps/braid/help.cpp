// Braid, Apache-2.0.
#include "apps/braid/help.hpp"

#include <algorithm>
#include <sstream>

#include "apps/braid/output.hpp"
#include "config/version.hpp"

namespace braid::cli {
namespace {

constexpr std::string_view what_braid_is = "one broker for MQTT, Kafka and AMQP clients";
constexpr std::string_view first_examples =
    "braid serve\nbraid topic create sensors --partitions 3\nbraid mqtt pub sensors/room1/temp 21.5\n"
    "braid consume sensors -o start:end";
constexpr std::string_view for_all_commands =
    "Commands connect to the first of: --broker, BRAID_BROKER, the current context, 127.0.0.1:8080.\n"
    "They authenticate with BRAID_USER and BRAID_PASSWORD, or on the admin port with BRAID_TOKEN.\n"
    "`ls` is short for `list`, and `rm` for `delete` or `remove`.\n"
    "On a terminal, destructive commands ask for confirmation unless you pass -y.\n"
    "Exit codes: 0 ok, 1 error, 2 usage, 3 unhealthy, 4 not found.";

struct HelpSubject {
  std::string_view title, words;
};

/// The sections of `braid --help`. A first word that none of them names comes last, under "Other".
constexpr HelpSubject kHelpSubjects[] = {
    {"Run a broker", "serve dev demo"},
    {"Send and read messages", "produce consume tail mqtt amqp"},
    {"Topics and queues", "topic group schema queue exchange binding policy vhost"},
    {"Clients and security", "client session user acl quota ban"},
    {"Integration", "connect table rule link extension migrate"},
    {"Settings and data", "settings backup restore storage"},
    {"Monitoring and troubleshooting", "status health check doctor trace log metrics debug"},
    {"Cluster", "cluster node shard partition"},
    {"Testing", "bench simulate"},
};

std::string_view summary_of(std::string_view first_word) {
  for (const Noun& noun : nouns())
    if (noun.name == first_word) return noun.text;
  return find_command(first_word)->summary();
}

std::string usage_of(const Command& command) {
  std::string usage = "braid " + std::string(command.name);
  if (!command.operands.empty()) usage.append(" ").append(command.operands);
  for (const Option& option : command.options)
    if (option.is_needed) usage.append(" --").append(option.name).append(" ").append(option.value);
  return command.options.empty() ? usage : usage + " [OPTIONS]";
}

std::string lines_behind(std::string_view prefix, std::string_view text) {
  std::string lines;
  for (const std::string_view line : split(text, '\n')) lines.append(prefix).append(line).append("\n");
  return lines;
}

std::string aligned(const std::vector<Row>& rows) {
  std::ostringstream text;
  print_table(text, rows);
  return lines_behind("  ", text.str());
}

std::string replaced(std::string_view text, char which, std::string_view by) {
  std::string changed;
  for (const char c : text) changed.append(c == which ? by : std::string_view(&c, 1));
  return changed;
}

/// No line is taken for a request, and what is typed can be copied.
std::string roff(std::string_view text) {
  return lines_behind("\\&",
                      replaced(replaced(replaced(replaced(text, '\\', "\\e"), '-', "\\-"), '\'', "\\(aq"), '`', ""));
}

std::string roff_examples(std::string_view examples) {
  return ".PP\n.RS\n.EX\n" + roff(examples) + ".EE\n.RE\n";
}

std::string markdown_row(const Option& option) {
  const std::string older =
      option.older_name.empty() ? "" : " (older name: `--" + std::string(option.older_name) + "`)";
  return "| `" + replaced(option.form, '|', "\\|") + "`" + older + " | " + replaced(option.text, '|', "\\|") + " |\n";
}

/// So many commands have it that the page names it once.
bool is_common(const Option& option) {
  return std::count_if(commands().begin(), commands().end(), [&](const Command& command) {
           return command.option(option.name) && command.option(option.name)->text == option.text;
         }) >= 8;
}

}  // namespace

std::vector<std::string_view> first_words() {
  std::vector<std::string_view> words;
  for (const Command& command : commands())
    if (words.empty() || words.back() != command.noun()) words.push_back(command.noun());
  return words;
}

std::string help_of_all() {
  std::vector<std::string_view> others = first_words();
  std::size_t width = 0;
  for (const std::string_view word : others) width = std::max(width, word.size());
  std::string sections;
  const auto add_section = [&](std::string_view title, const std::vector<std::string_view>& words) {
    sections.append("\n").append(title).append(":\n");
    for (const std::string_view word : words)
      sections.append("  ").append(word).append(width + 2 - word.size(), ' ').append(summary_of(word)).append("\n");
  };
  for (const HelpSubject& subject : kHelpSubjects) {
    const auto words = split(subject.words, ' ');
    add_section(subject.title, words);
    for (const std::string_view word : words) std::erase(others, word);
  }
  add_section("Other", others);
  return "Braid: " + std::string(what_braid_is) + ".\n\nUsage: braid COMMAND [--help]\n" + sections + "\nExamples:\n" +
         lines_behind("  ", first_examples) + "\n" + lines_behind("", for_all_commands);
}

std::string help_of_noun(std::string_view noun) {
  std::vector<Row> rows;
  std::string examples;
  for (const Command* command : commands_of(noun)) {
    rows.push_back({std::string(command->verb()), std::string(command->summary())});
    examples += lines_behind("  ", split(command->examples, '\n').front());
  }
  return std::string(summary_of(noun)) + "\n\nUsage: braid " + std::string(noun) + " COMMAND [--help]\n\nCommands:\n" +
         aligned(rows) + "\nExamples:\n" + examples;
}

std::string help_of(const Command& command) {
  std::vector<Row> rows, others;
  for (const Option& option : command.options)
    rows.push_back({(option.letter ? "" : "    ") + std::string(option.form), std::string(option.text)});
  for (const Command* other : commands_of(command.name))
    if (other != &command) others.push_back({std::string(other->verb()), std::string(other->summary())});
  return lines_behind("", command.text) + "\nUsage: " + usage_of(command) + "\n" +
         (others.empty() ? "" : "\nCommands:\n" + aligned(others)) +
         (rows.empty() ? "" : "\nOptions:\n" + aligned(rows)) + "\nExamples:\n" + lines_behind("  ", command.examples);
}

std::string man_page(std::string_view first_word) {
  const std::string name = first_word.empty() ? "braid" : "braid-" + std::string(first_word);
  std::string title = name;
  for (char& c : title) c = static_cast<char>(std::toupper(c));
  std::string page = ".TH " + title + " 1 \"\" \"Braid " + std::string(version) + "\" \"Braid\"\n.SH NAME\n" + name +
                     " \\- " + roff(first_word.empty() ? what_braid_is : summary_of(first_word)).substr(2) +
                     ".SH SYNOPSIS\n.nf\n";
  if (first_word.empty()) {
    page += roff("braid COMMAND [--help]") + ".fi\n.SH DESCRIPTION\n" + roff(for_all_commands) + ".SH COMMANDS\n";
    for (const std::string_view word : first_words())
      page += ".TP\n.BR braid\\-" + std::string(word) + " (1)\n" + roff(summary_of(word));
    return page + ".SH EXAMPLES\n" + roff_examples(first_examples);
  }
  for (const Command* command : commands_of(first_word)) page += roff(usage_of(*command));
  page += ".fi\n.SH DESCRIPTION\n";
  for (const Command* command : commands_of(first_word)) {
    page += ".SS braid " + roff(command->name) + roff(std::string(command->summary()) + '.') +
            roff(command->text.substr(command->summary().size())) + roff_examples(command->examples);
    for (const Option& option : command->options) page += ".TP\n.B " + roff(option.form) + roff(option.text);
  }
  return page + ".SH SEE ALSO\n.BR braid (1)\n";
}

std::string commands_reference() {
  std::string common, each;
  for (const Command& command : commands()) {
    std::string own, named;
    for (const Option& option : command.options) {
      if (!is_common(option)) {
        own += markdown_row(option);
        continue;
      }
      if (common.find(markdown_row(option)) == std::string::npos) common += markdown_row(option);
      named += (named.empty() ? "`--" : ", `--") + std::string(option.name) + "`";
    }
    const std::string options =
        (own.empty() ? "" : "\n| option | |\n|---|---|\n" + own) + (named.empty() ? "" : "\nIt takes " + named + ".\n");
    each += "\n## " + std::string(command.name) + "\n\n`" + usage_of(command) + "`\n\n" +
            std::string(command.summary()) + "." + std::string(command.text.substr(command.summary().size())) +
            "\n\n```sh\n" + lines_behind("", command.examples) + "```\n" + options;
    if (const std::string older(older_name_of(command)); !older.empty())
      each += "\n## " + older + "\n\nAn older name for `braid " + std::string(command.name) + "`.\n" + options;
  }
  return "# Commands\n\nWritten by `braid reference`. A test runs the examples.\n\n" +
         lines_behind("", for_all_commands) + "\n| option of many commands | |\n|---|---|\n" + common + each;
}

}  // namespace braid::cli
