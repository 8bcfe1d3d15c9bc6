// Braid, Apache-2.0.
//
// `braid user ...`. No password is ever an argument, which every process of the machine could read.
#include "actors/node/broker.hpp"
#include "apps/braid/ask.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/exit_codes.hpp"
#include "apps/braid/output.hpp"
#include "model/utf8.hpp"
#include "security/crypto.hpp"

namespace braid {

namespace {

const std::string api_users = "/api/v1/users";

std::string path_of_user(const Arguments& arguments) {
  return api_users + "/" + escape_path(arguments.user.name);
}

/// The first line of the file.
Result<std::string, ClientError> read_password(const std::string& file) {
  auto text = read_input(file);
  if (!text) return text;
  if (text->starts_with("\xEF\xBB\xBF")) text->erase(0, 3);
  text->resize(std::min(text->size(), text->find_first_of("\r\n")));
  if (text->empty() || !is_mqtt_utf8(*text))
    return Unexpected{ClientError{exit_code::error, "the first line of '" + file + "' is empty, or no text in UTF-8"}};
  return text;
}

}  // namespace

int user_put(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const UserArguments& user = arguments.user;
  const bool is_new = arguments.command == Command::user_create;
  Json::Object body{{"name", user.name}};
  if (!user.password_file.empty()) {
    const auto password = read_password(user.password_file);
    if (!password) return complain(err, password.error());
    body.emplace_back("password", *password);
  } else if (user.no_password) {
    body.emplace_back("password", Json());
  } else if (is_new) {
    return complain(err, {exit_code::usage,
                          "expected --password-file FILE, or --no-password for who has a certificate or a token"});
  }
  if (!user.roles.empty() || user.no_roles)
    body.emplace_back("roles", Json::Array(user.roles.begin(), user.roles.end()));
  if (!user.tenant.empty() || user.no_tenant) body.emplace_back("tenant", user.tenant);
  return ask_and_print(arguments, is_new ? "POST" : "PATCH", is_new ? api_users : path_of_user(arguments),
                       to_json(body), out, err,
                       [&](const Json&) { out << (is_new ? "created" : "changed") << " user " << user.name << '\n'; });
}

int user_list(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", api_users, {}, out, err, [&](const Json& answer) {
    std::vector<Row> rows{{"USER", "PASSWORD", "TOKEN", "TENANT", "ROLES"}};
    for (const Json& user : answer.items("users")) {
      std::string roles;
      for (const Json& role : user.items("roles"))
        if (const auto* name = role.get<std::string>()) roles += (roles.empty() ? "" : ",") + *name;
      rows.push_back({user.text("name"), user.text("password"), text_of(user, "token") == "true" ? "set" : "none",
                      user.text("tenant"), roles});
    }
    print_table(out, rows);
  });
}

int user_delete(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "DELETE", path_of_user(arguments), {}, out, err,
                       [&](const Json&) { out << "deleted user " << arguments.user.name << " and its rules\n"; });
}

int user_token(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const bool revoke = arguments.user.revoke_token;
  return ask_and_print(arguments, revoke ? "DELETE" : "POST", path_of_user(arguments) + "/token", "{}", out, err,
                       [&](const Json& answer) {
                         out << (revoke ? "revoked the token of " + arguments.user.name : answer.text("token")) << '\n';
                       });
}

int user_reset(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const auto loaded = load_or_complain(arguments, err);
  if (!loaded) return exit_code::error;
  const UserArguments& user = arguments.user;
  const auto password = user.password_file.empty() ? security::random_word() : read_password(user.password_file);
  if (!password) return complain(err, password.error());
  const auto waits = reset_administrator(loaded->settings, user.name, *password);
  if (!waits) return complain(err, {exit_code::error, waits.error()});
  out << (*waits ? "when this node is back in its cluster " : "") << "the user " << user.name
      << " is an administrator, with " << (user.password_file.empty() ? "the password " + *password : "that password")
      << '\n';
  return exit_code::ok;
}

}  // namespace braid
