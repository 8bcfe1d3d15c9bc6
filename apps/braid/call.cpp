// Braid, Apache-2.0.
#include "apps/braid/call.hpp"

#include <chrono>
#include <iostream>

#include <strings.h>

#include "apps/braid/contexts.hpp"
#include "config/units.hpp"
#include "model/text_file.hpp"

namespace braid::cli {
namespace {

[[noreturn]] void expected(std::string_view option, const std::string& what, const std::string& given) {
  fail_usage("--" + std::string(option) + ": expected " + what + ", not '" + given + "'");
}

}  // namespace

std::string Call::text(std::string_view option, std::string_view otherwise) const {
  const auto found = options.find(option);
  return found == options.end() ? std::string(otherwise) : found->second;
}

std::vector<std::string> Call::all(std::string_view option) const {
  std::vector<std::string> values;
  for (auto [at, end] = options.equal_range(option); at != end; ++at) values.push_back(at->second);
  return values;
}

std::vector<std::pair<std::string, std::string>> Call::pairs(std::string_view option) const {
  std::vector<std::pair<std::string, std::string>> found;
  for (const std::string& entry : all(option)) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos) expected(option, "NAME=VALUE", entry);
    found.emplace_back(entry.substr(0, equals), entry.substr(equals + 1));
  }
  return found;
}

std::int64_t Call::number(std::string_view option, std::int64_t otherwise, std::int64_t least,
                          std::int64_t most) const {
  return has(option) ? whole_number(option, text(option), least, most) : otherwise;
}

std::int64_t whole_number(std::string_view option, const std::string& text, std::int64_t least, std::int64_t most) {
  const auto value = parse_integer(text);
  if (!value || *value < least || *value > most)
    expected(option, "a number from " + std::to_string(least) + " to " + std::to_string(most), text);
  return *value;
}

std::int64_t Call::duration_ms(std::string_view option, std::int64_t otherwise) const {
  if (!has(option)) return otherwise;
  const auto value = parse_duration_ms(text(option));
  if (!value || *value < 0 || *value > INT64_MAX / 2000) expected(option, "a duration such as 30s", text(option));
  return *value;
}

void Call::exclude(std::string_view option, std::string_view other) const {
  if (has(option) && has(other)) fail_usage("--" + std::string(option) + " excludes --" + std::string(other));
}

void Call::confirm(const std::string& question) const {
  if (!has_terminal_ || has("yes")) return;
  err << question << " [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  if (answer != "y" && answer != "Y" && answer != "yes") fail("nothing was done");
}

void Call::take_file_operand() {
  if (has("file") == !operands.empty()) fail_usage("expected either FILE or -f FILE");
  if (has("file")) operands.push_back(text("file"));
}

const Place& Call::place() {
  if (place_) return *place_;
  exclude("broker", "context");
  Place chosen;
  const std::string named = has("context") ? "" : text("broker", from_environment("BRAID_BROKER"));
  if (named.empty())
    chosen = Contexts::load().place_of(text("context"));
  else
    chosen.broker = named;
  chosen.ca = text("ca", chosen.ca);
  chosen.certificate = text("certificate", chosen.certificate);
  chosen.key = text("key", chosen.key);
  if (const std::string user = from_environment("BRAID_USER"); !user.empty()) chosen.user = user;
  chosen.password = from_environment("BRAID_PASSWORD");
  chosen.token = from_environment("BRAID_TOKEN");
  if (chosen.certificate.empty() != chosen.key.empty()) fail_usage("--certificate and --key must be used together");
  return place_.emplace(std::move(chosen));
}

AdminClient& Call::admin() {
  if (!admin_)
    admin_.emplace(place()).on_unanswered = [this](const std::string& nodes) {
      err << "warning: the result may be incomplete, because these nodes did not answer: " << nodes << std::endl;
    };
  return *admin_;
}

Json Call::ask(const std::string& method, const std::string& path, const Json& body) {
  return admin().ask(method, path, body);
}

Json::Array Call::ask_all(const std::string& path, std::string_view list) {
  return admin().ask_all(path, list);
}

OutputForm Call::form() const {
  const std::string name = text("output");
  return name == "json"   ? OutputForm::json
         : name == "yaml" ? OutputForm::yaml
         : name == "name" ? OutputForm::name
                          : OutputForm::table;
}

void Call::show(const Json& answer, const std::function<void()>& for_people) {
  if (form() == OutputForm::json)
    out << to_json(answer, true) << '\n';
  else if (form() == OutputForm::yaml)
    out << to_yaml(answer);
  else if (form() == OutputForm::name && !operands.empty())
    print_table(out, {{operands.front()}});
  else
    for_people();
}

void Call::say(const Json& answer, const std::string& sentence) {
  show(answer, [&] { print_table(out, {{sentence}}); });
}

void Call::show_list(const Json& answer, std::span<const Json> items, const Columns& columns) {
  if (form() == OutputForm::name) return print_items(out, items, {columns.front()}, false);
  show(answer, [&] { print_items(out, items, columns, !has("no-headers")); });
}

std::string read_input(const std::string& file, std::size_t most_bytes) {
  auto bytes = file == "-" ? read_bytes(std::cin, most_bytes) : read_file_bytes(file, most_bytes);
  if (!bytes) fail("'" + file + "' cannot be read: " + bytes.error());
  return std::move(*bytes);
}

std::string read_text(const std::string& file, std::size_t most_bytes) {
  auto text = decode_text(read_input(file, most_bytes));
  if (!text) fail("'" + file + "': " + text.error());
  return std::move(*text);
}

bool has_extension(const std::string& file, std::string_view extension) {
  return file.size() >= extension.size() &&
         ::strncasecmp(file.c_str() + file.size() - extension.size(), extension.data(), extension.size()) == 0;
}

std::string from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value ? value : "";
}

std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

std::int64_t monotonic_us() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

}  // namespace braid::cli
