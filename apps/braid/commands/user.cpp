// Braid, Apache-2.0.
//
// `braid user ...`. No password is ever an argument, which every process of the machine could read.
#include "actors/node/broker.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/password_prompt.hpp"
#include "security/crypto.hpp"

namespace braid::cli {
namespace {

const std::string api_users = "/api/v1/users";

std::string path_of_user(const Call& call) {
  return api_users + "/" + escape_path(call.operands[0]);
}

}  // namespace

/// The first line of the file.
std::string read_password(const std::string& file) {
  std::string text = read_text(file);
  text.resize(std::min(text.size(), text.find_first_of("\r\n")));
  if (text.empty()) fail("the first line of '" + file + "' is empty");
  return text;
}

static std::string with_rotation(const Call& call, const std::string& path) {
  return with_query(path, "keep_connections", call.has("keep-connections") ? "true" : "");
}

void user_put(Call& call) {
  call.exclude("no-password", "password-file");
  call.exclude("no-roles", "role");
  call.exclude("no-tenant", "tenant");
  const bool is_new = call.command.verb() == "create";
  Json::Object body{{"name", call.operands[0]}};
  if (call.has("password-file"))
    body.emplace_back("password", read_password(call.text("password-file")));
  else if (call.has("no-password"))
    body.emplace_back("password", Json());
  else if (is_new && call.has_terminal())
    body.emplace_back("password", prompt_for_new_password(call.err, call.operands[0]));
  else if (is_new)
    fail_usage("expected --password-file FILE, or --no-password for a user with a certificate or a token");
  if (const auto roles = call.all("role"); !roles.empty() || call.has("no-roles"))
    body.emplace_back("roles", Json::Array(roles.begin(), roles.end()));
  if (call.has("tenant") || call.has("no-tenant")) body.emplace_back("tenant", call.text("tenant"));
  call.say(call.ask(is_new ? "POST" : "PATCH", is_new ? api_users : with_rotation(call, path_of_user(call)), body),
           (is_new ? "created user " : "changed user ") + call.operands[0]);
}

void user_list(Call& call) {
  const Json answer =
      Json::Object{{"users", call.ask_all(with_query(api_users, "search", call.text("search")), "users")}};
  Json::Array users;
  for (const Json& user : answer.items("users"))
    users.push_back(Json::Object{{"user", user.text("name")},
                                 {"password", user.text("password")},
                                 {"token", member_of(user, "token") == Json(true) ? "set" : "none"},
                                 {"tenant", user.text("tenant")},
                                 {"roles", text_of(user, "roles")},
                                 {"state", member_of(user, "disabled") == Json(true) ? "disabled" : ""}});
  Columns columns{"user", "password", "token", "tenant", "roles"};
  if (std::ranges::any_of(users, [](const Json& user) { return !user.text("state").empty(); }))
    columns.push_back("state");
  call.show_list(answer, users, columns);
}

void user_delete(Call& call) {
  call.confirm("Delete the user " + call.operands[0] + " and its ACLs?");
  call.say(call.ask("DELETE", path_of_user(call)), "deleted user " + call.operands[0] + " and its ACLs");
}

void user_enable(Call& call) {
  const bool disables = call.command.verb() == "disable";
  call.say(call.ask("PATCH", path_of_user(call), Json::Object{{"disabled", disables}}),
           (disables ? "disabled user " : "enabled user ") + call.operands[0]);
}

void user_disconnect(Call& call) {
  call.say(call.ask("POST", path_of_user(call) + "/disconnect"), "disconnected user " + call.operands[0]);
}

void user_password(Call& call) {
  const Json answer = call.ask("POST", with_rotation(call, "/api/v1/session/password"),
                               Json::Object{{"password", read_password(call.operands[0])}});
  call.say(answer, "changed the password of " + answer.text("user"));
}

void user_secret_key(Call& call) {
  call.exclude("revoke", "keep-connections");
  const std::string path = with_rotation(call, path_of_user(call) + "/secret-key");
  if (call.has("revoke") && call.has("from-file")) fail_usage("--revoke and --from-file cannot be combined");
  if (call.has("revoke")) return call.say(call.ask("DELETE", path), "revoked the secret key of " + call.operands[0]);
  Json::Object body;
  if (call.has("from-file")) body.emplace_back("secret_key", read_password(call.text("from-file")));
  const Json answer = call.ask("POST", path, body);
  call.say(answer, body.empty() ? answer.text("secret_key") : "set the secret key of " + call.operands[0]);
}

void user_token(Call& call) {
  call.exclude("revoke", "keep-connections");
  const Json answer =
      call.ask(call.has("revoke") ? "DELETE" : "POST", with_rotation(call, path_of_user(call) + "/token"));
  call.say(answer, call.has("revoke") ? "revoked the token of " + call.operands[0] : answer.text("token"));
}

void user_reset(Call& call) {
  const Settings settings = load_named_settings(call).settings;
  const std::string name = call.operands.empty() ? "admin" : call.operands[0];
  const bool is_given = call.has("password-file");
  const std::string password = is_given ? read_password(call.text("password-file")) : security::random_word();
  const auto waits = reset_administrator(settings, name, password);
  if (!waits) fail(waits.error());
  call.out << (*waits ? "when this node is back in its cluster " : "") << "the user " << name
           << " is an administrator, with " << (is_given ? "that password" : "the password " + password) << '\n';
}

}  // namespace braid::cli
