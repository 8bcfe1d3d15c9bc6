// Braid, Apache-2.0.
#include "security/spellings/mosquitto.hpp"

#include <utility>

#include "model/utf8.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr std::string_view kBlanks = " \t\r";

struct AccessWord {
  std::string_view word;
  Verb verb;
  bool allows;
};
constexpr AccessWord kAccessWords[] = {{"readwrite", Verb::all, true},
                                       {"read", Verb::read, true},
                                       {"write", Verb::write, true},
                                       {"deny", Verb::all, false}};

std::string_view trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kBlanks)));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string_view take_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find_first_of(kBlanks));
  line = trimmed(line.substr(word.size()));
  return word;
}

template <class Take>
Result<std::size_t, std::string> each_line(std::string_view text, Take take) {
  text = without_byte_order_mark(text);
  std::size_t taken = 0;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = trimmed(take_until(text, '\n'));
    if (line.empty() || line.front() == '#') continue;
    if (const Outcome<std::string> done = take(line); !done)
      return Unexpected{"line " + std::to_string(number) + ": " + done.error()};
    ++taken;
  }
  return taken;
}

/// In a `topic` line a '%' is a character like others.
std::string without_variables(std::string_view filter) {
  std::string text;
  for (const char c : filter) text.append(c == '%' ? 2 : 1, c);
  return text;
}
/// And back; nothing when it has variables.
std::optional<std::string> plain_filter(std::string_view filter) {
  std::string text;
  for (std::size_t i = 0; i < filter.size(); ++i) {
    const std::string_view pair = filter.substr(i, 2);
    if (pair == "%u" || pair == "%c") return std::nullopt;
    if (pair == "%%") ++i;
    text += filter[i];
  }
  return text;
}

}  // namespace

Result<std::size_t, std::string> import_mosquitto_passwords(Accounts& accounts, std::string_view text,
                                                            SkippedUsers* skipped) {
  return each_line(text, [&](std::string_view line) -> Outcome<std::string> {
    const std::string_view name = take_until(line, ':');
    auto password = Password::of_foreign(line);
    if (!password) return Unexpected{"expected NAME:$6$... or NAME:$7$..., as mosquitto_passwd writes them"};
    const User* known = accounts.find_user(name);
    if (known && !known->roles.empty()) {
      if (skipped) skipped->emplace(name);
      return ok;
    }
    User user = known ? *known : User();
    user.password = std::move(*password);
    return accounts.put_user(name, std::move(user));
  });
}

Result<std::size_t, std::string> import_mosquitto_acl(Accounts& accounts, std::string_view text,
                                                      const SkippedUsers& skipped) {
  std::string subject = user_subject(kAnonymous);
  return each_line(text, [&](std::string_view line) -> Outcome<std::string> {
    const std::string_view keyword = take_word(line);
    if (keyword == "user" && is_valid_name(line)) {
      subject = skipped.contains(line) ? "" : user_subject(line);
      return ok;
    }
    if (keyword != "topic" && keyword != "pattern") return Unexpected{"expected user NAME, topic or pattern"};
    const std::string_view said = line.find_first_of(kBlanks) == std::string_view::npos ? "readwrite" : take_word(line);
    const auto* access = std::find_if(std::begin(kAccessWords), std::end(kAccessWords),
                                      [&](const AccessWord& each) { return each.word == said; });
    if (access == std::end(kAccessWords)) return Unexpected{"expected read, write, readwrite or deny"};
    auto names = Pattern::make(Pattern::Form::filter, keyword == "topic" ? without_variables(line) : std::string(line));
    if (!names) return Unexpected{names.error()};
    if (keyword == "topic" && subject.empty()) return ok;
    return accounts.add_rule(keyword == "topic" ? subject : std::string(kEverybody),
                             {Kind::mqtt, std::move(*names), access->verb, access->allows});
  });
}

std::string export_mosquitto_acl(const Accounts& accounts) {
  std::string comments, general, users, last;
  accounts.each_rule([&](const std::string& subject, const Rule& rule) {
    if (rule.kind != Kind::mqtt) return;
    const auto* access = std::find_if(std::begin(kAccessWords), std::end(kAccessWords), [&](const AccessWord& each) {
      return each.verb == rule.verb && each.allows == rule.allows;
    });
    const auto filter = subject == kEverybody ? rule.names.text() : plain_filter(rule.names.text());
    if (access == std::end(kAccessWords) || !filter || trimmed(*filter) != *filter ||
        filter->find('\n') != std::string::npos || rule.from.bits != 0 || subject.starts_with("role:")) {
      comments += "# Not expressible in Mosquitto's format: " + to_json(to_string(subject, rule)) + '\n';
      return;
    }
    const bool is_general = subject == kEverybody || subject == user_subject(kAnonymous);
    if (!is_general && std::exchange(last, subject) != subject)
      users += "\nuser " + subject.substr(user_subject({}).size()) + '\n';
    (is_general ? general : users) +=
        (subject == kEverybody ? "pattern " : "topic ") + std::string(access->word) + ' ' + *filter + '\n';
  });
  return comments + general + users;
}

}  // namespace braid::security
