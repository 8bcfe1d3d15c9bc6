// Braid, Apache-2.0.
//
// Commands about the command line itself: contexts, completion, and what is written from the tables.
#include <sys/time.h>
#include <unistd.h>
#include <csignal>
#include <set>

#include "actors/admin/metrics_detail.hpp"
#include "actors/metrics/table.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/contexts.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/help.hpp"
#include "apps/braid/run.hpp"
#include "config/table.hpp"
#include "config/version.hpp"

namespace braid::cli {
namespace {

// Each asks `braid complete`, and offers files where that knows nothing.
constexpr std::string_view for_bash = R"sh(_braid() {
  mapfile -t COMPREPLY < <("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null |
    while IFS= read -r word; do printf '%q\n' "$word"; done)
}
complete -o default -F _braid braid
)sh";
constexpr std::string_view for_zsh = R"sh(#compdef braid
_braid() {
  local -a found
  found=(${(f)"$($words[1] complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _braid ]]; then _braid "$@"; else compdef _braid braid; fi
)sh";
constexpr std::string_view for_fish = R"sh(function __braid_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l found ($words[1] complete -- $words[2..] "$current" 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        __fish_complete_path "$current"
    end
end
complete -c braid -f -a '(__braid_complete)'
)sh";

using Words = std::set<std::string>;

/// Who has pressed a key does not wait for a broker.
Words ask_for_names(Call& typed, const std::string& list, const std::string& begun) {
  constexpr ::itimerval in_time{{}, {0, 180'000}}, never{};
  std::signal(SIGALRM, [](int) { ::_exit(exit_code::ok); });
  ::setitimer(ITIMER_REAL, &in_time, nullptr);
  std::string path = with_query("/api/v1/" + list + "?limit=200", "prefix", begun);
  if (list == "queues" || list == "exchanges") path = with_query(path, "vhost", typed.text("vhost", "/"));
  Words names;
  try {
    const Json page = typed.ask("GET", path);
    for (const Json& item : page.items(list)) names.insert(item.text("name"));
  } catch (const Failure&) {
    names.clear();
  }
  ::setitimer(ITIMER_REAL, &never, nullptr);
  return names;
}

/// `kind` as the table has it: "TOPIC", "[SETTING...]", "a|b".
Words values_of(Call& typed, std::string_view kind, const std::string& begun) {
  Words values;
  kind = kind.substr(kind.starts_with('[') ? 1 : 0);
  kind = kind.substr(0, kind.find_first_of(".]"));
  for (const auto& [word, list] :
       {std::pair{"TOPIC", "topics"}, {"GROUP", "groups"}, {"QUEUE", "queues"}, {"EXCHANGE", "exchanges"}})
    if (kind == word) return ask_for_names(typed, list, begun);
  if (kind == "SETTING")
    for (const Setting& setting : settings_table()) values.emplace(setting.name);
  if (kind == "CONTEXT")
    for (const auto& each : Contexts::load().places) values.insert(each.first);
  if (kind.find('|') != std::string_view::npos)
    for (const std::string_view choice : split(kind, '|')) values.emplace(choice);
  return values;
}

Words candidates(Call& call, std::span<const std::string> before, const std::string& begun) {
  Words words;
  if (before.empty())
    for (const std::string_view word : first_words()) words.emplace(word);
  if (before.size() == 1)
    for (const Command* command : commands_of(before.front())) words.emplace(command->verb());
  const Command* command = take_command(before);
  if (!command) return words;
  Call typed(*command, call.out, call.err, false);
  for (auto word = before.begin(); word != before.end(); ++word) {
    const Option* option = find_option(*command, *word);
    if (!looks_like_option(*word)) typed.operands.push_back(*word);
    if (!option || option->value.empty() || word->size() != (word->starts_with("--") ? option->name.size() + 2 : 2))
      continue;
    if (++word == before.end()) return values_of(typed, option->value, begun);
    typed.options.emplace(option->name, *word);
  }
  const auto operands = split(command->operands, ' ');
  if (begun.starts_with('-'))
    for (const Option& option : command->options) words.insert("--" + std::string(option.name));
  else if (typed.operands.size() < operands.size())
    words.merge(values_of(typed, operands[typed.operands.size()], begun));
  return words;
}

}  // namespace

void completion(Call& call) {
  call.out << (call.operands[0] == "bash" ? for_bash : call.operands[0] == "zsh" ? for_zsh : for_fish);
}

void complete(Call& call) {
  if (call.operands.empty()) call.operands.emplace_back();
  const std::string& begun = call.operands.back();
  for (const std::string& word : candidates(call, {call.operands.data(), call.operands.size() - 1}, begun))
    if (!word.empty() && word.starts_with(begun)) print_table(call.out, {{word}});
}

void man(Call& call) {
  const std::string& directory = call.operands[0];
  make_directories(directory, 0755);
  NewFile(directory + "/braid.1", 0644).append(man_page({}));
  for (const std::string_view word : first_words())
    NewFile(directory + "/braid-" + std::string(word) + ".1", 0644).append(man_page(word));
}

void commands_page(Call& call) {
  Json::Array all;
  for (const Command& command : commands()) {
    const auto examples = split(command.examples, '\n');
    Json::Array options;
    for (const Option& option : command.options) options.push_back(option.name);
    all.push_back(Json::Object{{"name", command.name},
                               {"operands", command.operands},
                               {"options", options},
                               {"examples", Json::Array(examples.begin(), examples.end())}});
  }
  if (call.form() == OutputForm::table)
    call.out << commands_reference();
  else
    call.show_list(all, {"name"});
}

void metrics_page(Call& call) {
  call.out << metrics_reference() + detail_reference();
}

void print_version(Call& call) {
  call.say(Json::Object{{"version", version}}, "braid " + std::string(version));
}

void context_add(Call& call) {
  const auto path = [&](const char* option) { return call.has(option) ? absolute_path(call.text(option)) : ""; };
  const Place place{call.text("broker"), path("ca"), path("certificate"), path("key"), call.text("user")};
  const AdminClient checked(place);
  Contexts contexts = Contexts::load();
  contexts.places[call.operands[0]] = place;
  contexts.save();
  call.out << "added context " << call.operands[0] << '\n';
}

void context_choose(Call& call) {
  const std::string& name = call.operands[0];
  const bool uses = call.command.verb() == "use";
  Contexts contexts = Contexts::load();
  contexts.place_of(name);
  if (uses)
    contexts.in_use = name;
  else
    contexts.places.erase(name);
  contexts.save();
  call.out << (uses ? "using context " : "deleted context ") << name << '\n';
}

void context_list(Call& call) {
  call.show_list(Contexts::load().describe(), {"CONTEXT=name", "in_use", "broker", "user"});
}

}  // namespace braid::cli
