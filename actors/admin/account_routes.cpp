// Braid, Apache-2.0.
//
// Users, rules and sessions, in our own words.
#include "actors/access/record_acls.hpp"
#include "actors/admin/conditional.hpp"
#include "actors/admin/http_login.hpp"
#include "actors/admin/paging.hpp"
#include "config/secrets.hpp"
#include "model/tenant.hpp"
#include "security/spellings/mosquitto.hpp"
#include "security/tenant_accounts.hpp"
#include "security/text.hpp"

namespace braid {

namespace {

using security::Accounts;
using security::User;

constexpr std::size_t kFileBytes = 16u << 20;

AdminResponse invalid(std::string message) {
  return error_response(400, "bad_request", std::move(message));
}
AdminResponse unknown_user(const std::string& name) {
  return error_response(404, "unknown_user", "there is no user '" + name + "'");
}
AdminResponse counted(std::string name, std::size_t count) {
  return {200, Json::Object{{std::move(name), static_cast<std::int64_t>(count)}}, {}};
}

// -- users ------------------------------------------------------------------------------------------------------------

Json user_object(std::string_view name, const User& user) {
  const char* password = !user.password.is_set() ? "none" : user.password.foreign_hash.empty() ? "set" : "imported";
  return Json::Object{{"name", name},
                      {"roles", Json::Array(user.roles.begin(), user.roles.end())},
                      {"tenant", user.tenant},
                      {"password", password},
                      {"token", !user.token_digest.empty()},
                      {"secret_key", !user.secret_key.empty()},
                      {"disabled", user.is_disabled}};
}

/// Null also if it belongs to another tenant than the one whose administrator asks.
const User* find_user(const Accounts& accounts, const std::string& name, const std::string& tenant) {
  const User* user = accounts.find_user(name);
  return user && (tenant.empty() || user->tenant == tenant) ? user : nullptr;
}

bool keeps_connections(const AdminRequest& request) {
  const auto given = request.query.find("keep_connections");
  return request.route->method != "DELETE" && given != request.query.end() && given->second == "true";
}

/// What the body does not say stays.
Outcome<std::string> read_user(const Json& body, std::uint32_t iterations, User& user) {
  if (!body.get<Json::Object>()) return Unexpected{"expected an object"};
  for (const auto& [field, value] : *body.get<Json::Object>()) {
    const auto* text = value.get<std::string>();
    if (const std::string problem = field == "password" && text ? secret_problem(*text) : ""; !problem.empty())
      return Unexpected{"password: " + problem};
    if (field == "password" && text && !text->empty())
      user.set_password(*text, iterations);
    else if (field == "password" && value.get<std::nullptr_t>())
      user.password = {};
    else if (field == "tenant" && text)
      user.tenant = *text;
    else if (field == "roles" && value.get<Json::Array>())
      user.roles = security::read_roles(&value);
    else if (field == "disabled" && value.get<bool>())
      user.is_disabled = *value.get<bool>();
    else if (field != "name")
      return Unexpected{
          "'" + field +
          "': a user has a name, a password (a text that is not empty, or null), roles (a list), a tenant, and "
          "disabled (true or false)"};
  }
  return ok;
}

/// A tenant is a virtual host, so one is made for it. Also if its user exists: a first try may have ended between them.
AdminAnswer with_vhost(AdminApi& api, const std::string& tenant, const User* known, const AdminAnswer& reply) {
  return [&api, tenant, is_its_user = known && known->tenant == tenant, reply](const AdminResponse& response) {
    const bool has_user = response.status < 300 || (response.status == 409 && is_its_user);
    if (tenant.empty() || !has_user) return reply(response);
    api.list_vhosts([&api, tenant, reply, response](const Result<std::vector<VhostInfo>, AdminError>& all) {
      if (!all) return reply(error_response(all.error()));
      if (std::any_of(all->begin(), all->end(), [&](const VhostInfo& each) { return each.name == tenant; }))
        return reply(response);
      api.set_vhost({tenant}, [reply, response](const Result<bool, AdminError>& made) {
        reply(made ? response : error_response(made.error()));
      });
    });
  };
}

void put_user(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const bool is_new = request.names.empty();
  const std::string name = is_new ? request.body->text("name") : request.names[0];
  request.change_accounts(
      [is_new, name, tenant = request.own_tenant(), body = request.body, keeps = keeps_connections(request),
       iterations = request.iterations](Accounts& accounts) {
        const User* known = accounts.find_user(name);
        if (known && is_new) return error_response(409, "user_exists", "the user '" + name + "' exists");
        if (!is_new && !find_user(accounts, name, tenant)) return unknown_user(name);
        User user = known ? *known : User{.tenant = tenant};
        user.keeps_connections = keeps;
        Outcome<std::string> done = read_user(*body, iterations, user);
        if (done) done = accounts.put_user(name, user);
        return done ? AdminResponse{is_new ? 201 : 200, user_object(name, user), {}} : invalid(done.error());
      },
      with_vhost(api, request.own_tenant().empty() ? request.body->text("tenant") : "",
                 request.accounts->find_user(name), reply));
}

void list_users(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  reply(page_made_elsewhere<const User*>(
      "users", *wish,
      [accounts = request.accounts, tenant = request.own_tenant(),
       front = security::user_subject({}).size()](auto& pager) {
        accounts->each_account([&](std::string_view subject, const security::Account& account) {
          if (account.user && belongs_to(account, tenant) && pager.wish.matches(subject.substr(front)))
            pager.offer(subject.substr(front), [&] { return &*account.user; });
        });
      },
      [](const std::string& name, const User* user) { return user_object(name, *user); }));
}

void show_user(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const User* user = find_user(*request.accounts, request.names[0], request.own_tenant());
  if (!user) return reply(unknown_user(request.names[0]));
  const Json shown = user_object(request.names[0], *user);
  // A new password has a new salt.
  std::string state = to_json(shown) + user->serial + user->token_digest + user->password.foreign_hash;
  state += security::hmac_of(security::Hash::sha256, request.accounts->secret, user->secret_key);
  for (const auto& keys : user->password.keys) state += keys ? keys->salt : "";
  reply({.body = shown, .allow = {}, .tag = entity_tag(state)});
}

void delete_user(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.change_accounts(
      [name = request.names[0], tenant = request.own_tenant()](Accounts& accounts) {
        return find_user(accounts, name, tenant) && remove_with_rules(accounts, name)
                   ? AdminResponse{200, Json::Object{{"deleted", name}}, {}}
                   : unknown_user(name);
      },
      std::move(reply));
}

template <bool wanted>
void set_token(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.change_accounts(
      [name = request.names[0], tenant = request.own_tenant(), keeps = keeps_connections(request)](Accounts& accounts) {
        if (!find_user(accounts, name, tenant)) return unknown_user(name);
        User user = *accounts.find_user(name);
        user.keeps_connections = keeps;
        user.token_digest.clear();
        Json token;  // not by `?:`, with which GCC 12 leaves a constant without its value
        if (wanted) token = make_token(name, user);
        const auto put = accounts.put_user(name, std::move(user));
        return put ? AdminResponse{200, Json::Object{{"token", token}}, {}} : invalid(put.error());
      },
      std::move(reply));
}

template <bool wanted>
void set_secret_key(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  constexpr std::size_t kMinBytes = 7, kMaxBytes = 256;
  const Json* const given = wanted && request.body ? request.body->find("secret_key") : nullptr;
  std::string key = given ? request.body->text("secret_key") : "";
  if (given && (key.size() < kMinBytes || key.size() > kMaxBytes))
    return reply(invalid("secret_key: expected a text of 7 to 256 bytes"));
  if (const std::string problem = secret_problem(key); !problem.empty())
    return reply(invalid("secret_key: " + problem));
  if (wanted && !given) key = security::random_word();
  request.change_accounts(
      [name = request.names[0], tenant = request.own_tenant(), key,
       keeps = keeps_connections(request)](Accounts& accounts) {
        if (!find_user(accounts, name, tenant)) return unknown_user(name);
        User user = *accounts.find_user(name);
        user.keeps_connections = keeps;
        user.secret_key = key;
        Json::Object answer{{"access_key", name}, {"secret_key", Json()}};
        if (wanted) answer.back().second = key;
        const auto put = accounts.put_user(name, std::move(user));
        return put ? AdminResponse{200, std::move(answer), {}} : invalid(put.error());
      },
      std::move(reply));
}

void disconnect_user(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.change_accounts(
      [name = request.names[0], tenant = request.own_tenant()](Accounts& accounts) {
        if (!find_user(accounts, name, tenant)) return unknown_user(name);
        User user = *accounts.find_user(name);
        user.serial = security::random_word();
        const auto put = accounts.put_user(name, std::move(user));
        return put ? AdminResponse{200, Json::Object{{"disconnected", name}}, {}} : invalid(put.error());
      },
      std::move(reply));
}

/// The request must carry the present password, so that a stolen token or cookie cannot replace it.
void change_own_password(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const auto claim = claim_of(*request.head);
  std::string password = request.body->text("password");
  if (password.empty()) return reply(invalid("expected a password that is not empty"));
  request.caller->change_own_password(
      claim ? claim->secret : "", std::move(password), keeps_connections(request),
      [reply, name = request.rights.principal().name](Errc error, const std::string& reason) {
        reply(error == Errc::none ? AdminResponse{200, Json::Object{{"user", name}}, {}}
                                  : error_response(status_of(error), "not_changed", reason));
      });
}

// -- rules ------------------------------------------------------------------------------------------------------------

void list_rules(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  using Found = std::pair<const std::string*, const security::Rule*>;
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  AdminResponse response = page_made_elsewhere<Found>(
      "rules", *wish,
      [accounts = request.accounts, tenant = request.own_tenant()](auto& pager) {
        accounts->each_account([&](const std::string& subject, const security::Account& account) {
          if (!belongs_to(account, tenant)) return;
          for (const security::Rule& rule : account.rules) {
            // From "allow SUBJECT VERB RESOURCE ..." to "SUBJECT VERB RESOURCE ...\nallow".
            std::string key = to_string(subject, rule);
            key.erase(0, key.find(' ') + 1).append(rule.allows ? "\nallow" : "\ndeny");
            if (pager.wish.matches(key)) pager.offer(key, [&] { return Found(&subject, &rule); });
          }
        });
      },
      [](const std::string&, Found found) { return security::to_json_object(*found.first, *found.second); });
  response.tag = entity_tag(request.accounts->revision);
  reply(std::move(response));
}

/// {"add": [...], "remove": [...]}, all or nothing.
void change_rules(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.change_accounts(
      [body = request.body, tenant = request.own_tenant()](Accounts& accounts) {
        std::size_t changed = 0;
        for (const bool adds : {false, true})
          for (const Json& each : body->items(adds ? "add" : "remove")) {
            const auto read = security::read_rule(each);
            if (!read) return invalid(read.error());
            if (const std::string error = adds ? typing_error_in(*read) : ""; !error.empty()) return invalid(error);
            auto account = accounts.find(read->subject);
            // Before anything else, so that no answer tells which ACLs others have.
            if (!belongs_to(account ? *account : security::Account(), tenant))
              return error_response(403, "denied", read->subject + " is not a user of the tenant " + tenant);
            if (!adds && !(account && account->rules.contains(read->rule)))
              return error_response(404, "unknown_rule",
                                    "there is no ACL '" + to_string(read->subject, read->rule) + "'");
            account.reset();  // A shared account would be copied for the change.
            if (!adds) accounts.remove_rule(read->subject, read->rule);
            if (const auto added = adds ? accounts.add_rule(read->subject, read->rule) : ok; !added)
              return invalid(added.error());
            ++changed;
          }
        return changed != 0 ? counted("rules", changed)
                            : invalid("expected {\"add\": [ACL, ...]} or {\"remove\": [ACL, ...]}");
      },
      std::move(reply));
}

void test_rules(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const Json& body = *request.body;
  const std::string user = body.text("user"), text = body.text("resource"), exchange = body.text("exchange");
  std::string_view name = text;
  const auto kind = security::parse_kind(security::take_until(name, ':'));
  const auto verb = security::parse_verb(body.text("verb"));
  const auto from = security::AddressRange::parse(body.find("from") ? body.text("from") : "127.0.0.1");
  if (!security::is_valid_name(user) || !kind || !verb || !from)
    return reply(invalid(
        "expected a user, an operation such as read, a resource such as topic:orders, and optionally an address"));
  if (!request.own_tenant().empty() && !find_user(*request.accounts, user, request.own_tenant()))
    return reply(unknown_user(user));
  security::Rights rights(complete({user}, *request.accounts), *from, *request.accounts);
  rights.set_client(body.text("client_id"));
  const std::string& tenant = rights.principal().tenant;
  const std::string vhost = !is_of_vhost(*kind)  ? ""
                            : !tenant.empty()    ? tenant
                            : body.find("vhost") ? body.text("vhost")
                                                 : "/";
  const auto [topic, is_kept] =
      *kind == Kind::mqtt ? api.topic_keeping(whole_mqtt_name(tenant, name)) : std::pair<std::string, bool>();
  const auto said = name_within(tenant, topic);
  const bool is_of_records = *kind == Kind::topic && (*verb == Verb::read || *verb == Verb::write);
  const RouteTable routes(request.caller->loop_services().settings.routes);
  const security::Decision decision =
      is_of_records         ? RecordAcls(rights, routes).decide_whole(*verb == Verb::read ? Verb::replay : *verb, name)
      : *kind != Kind::mqtt ? rights.decide(*verb, {*kind, name, vhost, exchange})
      : !is_kept            ? rights.decide_live(*verb, name, said.value_or(""))
      : said                ? rights.decide_kept(*verb, name, *said)
                            : security::Decision{};
  std::string why = decision.why();
  if (is_kept) why += "; the topic " + topic + " stores that MQTT topic, so its ACLs apply too";
  if (!request.accounts->find_user(user) && user != security::kAnonymous) why += "; there is no user " + user + " here";
  reply({200, Json::Object{{"allowed", decision.allowed}, {"why", why}}, {}});
}

void import_mosquitto(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.change_accounts(
      [body = request.body](Accounts& accounts) {
        security::SkippedUsers skipped;
        const auto users = import_mosquitto_passwords(accounts, body->text("passwords"), &skipped);
        const auto rules = users ? import_mosquitto_acl(accounts, body->text("acl"), skipped) : users;
        if (!rules) return invalid(rules.error());
        Json::Object result{{"lines", count_json(*users + *rules - skipped.size())},
                            {"skipped", Json::Array(skipped.begin(), skipped.end())}};
        return AdminResponse{200, std::move(result), {}};
      },
      std::move(reply));
}

void export_mosquitto(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  reply(made_elsewhere([accounts = request.accounts] {
    return Json::Object{{"acl", export_mosquitto_acl(*accounts)}};
  }));
}

// -- sessions ---------------------------------------------------------------------------------------------------------

void begin_session(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const std::string& name = request.rights.principal().name;
  if (name == security::kAnonymous) return reply(invalid("a session requires an authenticated user"));
  std::string secret = request.caller->begin_session();
  if (secret.empty()) return reply(invalid("the user has changed meanwhile: log in again"));
  reply({.status = 201, .body = Json::Object{{"user", name}}, .allow = {}, .session = std::move(secret)});
}

void describe_session(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const security::Rights& rights = request.rights;
  const security::Roles roles = rights.roles();
  const Authentication authentication = request.caller->loop_services().settings.security.authentication;
  reply({200,
         Json::Object{{"user", rights.principal().name},
                      {"tenant", rights.principal().tenant},
                      {"roles", Json::Array(roles.begin(), roles.end())},
                      {"login_needed", request.caller->needs_login()},
                      {"authentication", authentication == Authentication::off ? "off"
                                         : request.caller->needs_login()       ? "required"
                                                                               : "optional"},
                      {"may", Json::Object{{"administer", rights.decide(Verb::alter, kCluster).allowed},
                                           {"administer_tenant", rights.administers_tenant()},
                                           {"describe_cluster", rights.decide(Verb::describe, kCluster).allowed}}}},
         {}});
}

void end_session(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  request.caller->end_session(request.session, [reply = std::move(reply)](bool has_ended) {
    if (!has_ended)
      return reply(error_response(503, "unavailable", "the node that has the session does not answer", "try again"));
    reply({.status = 204, .body = {}, .allow = {}, .session = ""});
  });
}

constexpr AdminRoute kAccountRoutes[] = {
    {"GET", "/api/v1/users", kLookAtTenant, list_users},
    // The body may name a tenant, whose virtual host only the leader of shard 0 can make.
    at_shard_zero({"POST", "/api/v1/users", kAdministerTenant, put_user, AdminRoute::Body::needed}),
    {"GET", "/api/v1/users/*", kLookAtTenant, show_user},
    at_shard_zero({"PATCH", "/api/v1/users/*", kAdministerTenant, put_user, AdminRoute::Body::needed}),
    {"DELETE", "/api/v1/users/*", kAdministerTenant, delete_user},
    {"POST", "/api/v1/users/*/token", kAdministerTenant, set_token<true>, AdminRoute::Body::optional},
    {"DELETE", "/api/v1/users/*/token", kAdministerTenant, set_token<false>},
    {"POST", "/api/v1/users/*/secret-key", kAdministerTenant, set_secret_key<true>, AdminRoute::Body::optional},
    {"DELETE", "/api/v1/users/*/secret-key", kAdministerTenant, set_secret_key<false>},
    {"POST", "/api/v1/users/*/disconnect", kAdministerTenant, disconnect_user, AdminRoute::Body::optional},
    {"GET", "/api/v1/rules", kLookAtTenant, list_rules},
    {"POST", "/api/v1/rules", kAdministerTenant, change_rules, AdminRoute::Body::needed, kFileBytes},
    {"POST", "/api/v1/rules/test", kLookAtTenant, test_rules, AdminRoute::Body::needed},
    {"GET", "/api/v1/mosquitto", kLookAtCluster, export_mosquitto},
    {"POST", "/api/v1/mosquitto", kAdminister, import_mosquitto, AdminRoute::Body::needed, kFileBytes},
    {"POST", "/api/v1/session/password", kLogIn, change_own_password, AdminRoute::Body::needed},
};
/// These work without a majority, so that the console opens and says what is wrong.
constexpr AdminRoute kLoginRoutes[] = {
    {"GET", "/api/v1/session", kLogIn, describe_session},
    {"POST", "/api/v1/session", kLogIn, begin_session, AdminRoute::Body::optional},
    {"DELETE", "/api/v1/session", kLogIn, end_session},
};

}  // namespace

std::span<const AdminRoute> login_routes() {
  return kLoginRoutes;
}

std::span<const AdminRoute> account_routes() {
  return kAccountRoutes;
}

}  // namespace braid
