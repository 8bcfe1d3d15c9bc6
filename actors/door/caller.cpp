// Braid, Apache-2.0.
#include "actors/door/caller.hpp"

#include "actors/core/connected_client.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/door/console_sessions.hpp"
#include "actors/door/door.hpp"
#include "actors/hooks/hooks.hpp"
#include "config/secrets.hpp"
#include "config/topic_settings.hpp"
#include "model/reserved_topics.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid {

namespace {
/// Of one connection in a second; further ones are only counted.
constexpr std::uint32_t kAuditedRefusals = 10;
/// The wall clock may be set meanwhile.
constexpr std::int64_t kLookAtExpiryMs = 60'000;

/// Not of the cluster, whose changes say themselves what they are, nor AMQP's declarations, which mostly change
/// nothing.
bool is_change(Verb verb, Kind kind) {
  return verb == Verb::create || verb == Verb::remove || verb == Verb::alter_configs ||
         (verb == Verb::alter && kind != Kind::cluster);
}
}  // namespace

LoopServices& Caller::loop_services() const {
  return door_.services();
}

Caller Caller::deputy() const {
  Caller made(door_, protocol_, nullptr);
  made.unlimited_ = unlimited_;
  if (!limited_) return made;
  made.limited_ = std::make_unique<Limited>();
  made.limited_->rights = rights();
  made.limited_->seen = limited_->seen;
  made.limited_->owner = limited_->owner;
  return made;
}

Caller Caller::of_extension(Door& door, const char* name, const std::string& role) {
  Caller made(door, name, nullptr);
  made.unlimited_ = role.empty();
  if (!role.empty()) made.adopt({Login::accepted, {}, {std::string("extension:") + name, {}, {role}}});
  return made;
}

std::vector<std::string> CallerView::roles() const {
  if (!caller_.limited_) return {};
  const security::Roles all = caller_.rights().roles();
  return {all.begin(), all.end()};
}

void Caller::describe(ClientFacts& facts) const {
  facts.protocol = protocol_;
  facts.user = principal().name;
  facts.tenant = tenant();
  facts.peer_ip = stream_->peer().ip;
  facts.peer_port = stream_->peer().port;
  facts.local_ip = stream_->local_address().ip;
  facts.local_port = stream_->local_address().port;
  facts.encrypted = stream_->tls() != nullptr;
  facts.unsent_bytes = stream_->unsent_bytes();
}

security::AddressRange Caller::address() const {
  if (!stream_) return rights().from();
  const std::string_view ip = stream_->peer().ip;
  return security::AddressRange::parse(ip.substr(0, ip.find('%'))).value_or(security::AddressRange{});
}

// -- who it is --------------------------------------------------------------------------------------------------------

bool Caller::needs_login() const {
  return door_.needs_login();
}

bool Caller::takes_anonymous() const {
  return !needs_login() || loop_services().settings.security.allow_anonymous;
}

bool Caller::can_judge(const security::Claim& claim) const {
  if (loop_services().settings.security.authentication == Authentication::off)
    return claim.by == security::Claim::By::nothing;
  if (const Hooks* hooks = loop_services().hooks;
      hooks && !hooks->sources.empty() && claim.by == security::Claim::By::password)
    return true;
  return door_.house().verifier.load()->can_judge(claim, *door_.accounts());
}

std::string Caller::sign_for_cluster(std::string_view purpose, std::string_view text) const {
  using security::Hash, security::hmac_of;
  const std::string& secret = door_.accounts()->secret;
  if (secret.empty()) return {};
  // The secret also makes the salts of unknown users, which anybody can ask for. So it is not used as a key here.
  return hmac_of(Hash::sha256, hmac_of(Hash::sha256, purpose, secret), text);
}

bool Caller::is_signed_by(std::string_view user, std::string_view fields, std::string_view body,
                          std::string_view signature) const {
  const security::User* const known = door_.accounts()->find_user(user);
  const std::string_view key = known ? std::string_view(known->secret_key) : std::string_view();
  // The work is the same whether or not there is a key.
  return security::same_secret(security::to_base64(security::hmac_sha1_of(key, fields, body)), signature) &&
         !key.empty();
}

bool Caller::enter_unnamed() {
  const security::Claim proved{security::Claim::By::transport, std::string(transport_user())};
  if (!proved.user.empty() && (needs_login() || can_judge(proved)) &&
      (proved.user != "guest" || address().is_loopback())) {
    if (adopt(*door_.house().verifier.load()->recall({proved, door_.accounts()})) != Login::accepted) return false;
    ++loop_services().metrics.logins_accepted;
    return true;
  }
  if (!needs_login()) return enter_without_login();
  return takes_anonymous() && adopt({Login::accepted}) == Login::accepted;
}

/// An administrator needs no allow, and is still subject to denies.
bool Caller::enter_without_login() {
  if (is_in()) return true;
  if (!door_.limits_anonymous()) return unlimited_ = true;
  return adopt({Login::accepted, {}, {.roles = {std::string(security::kAdministrator)}}}) == Login::accepted;
}

bool Caller::enter_as_vouched(const std::optional<security::Principal>& proved, const security::AddressRange& from) {
  if (!proved) return unlimited_ = !needs_login() && !door_.limits_anonymous();
  // Without a connection, `adopt` finds the address in the rights.
  limited_ = std::make_unique<Limited>();
  limited_->rights = security::Rights(*proved, from, *door_.accounts());
  if (adopt({Login::accepted, {}, *proved}) != Login::accepted) leave();
  return is_in();
}

void Caller::note_unnamed() {
  ++loop_services().metrics.logins_refused;
  door_.audit().note({{}, address().text(), protocol_, "login_refused", "log in", "the client sent no credentials"});
}

std::unique_ptr<security::SaslExchange> Caller::begin_sasl(security::Mechanism mechanism) const {
  return std::make_unique<security::SaslExchange>(mechanism, loop_services().settings.security.scram_iterations);
}

security::SaslExchange::Step Caller::step_sasl(security::SaslExchange& exchange, std::string_view message) const {
  return exchange.step(message, *door_.accounts());
}

void Caller::verify(security::Claim claim, std::function<void(const security::Verdict&)> done) {
  const auto attempt =
      std::make_shared<LoginAttempt>(LoginAttempt{std::move(claim), address(), protocol_, std::move(done)});
  attempt_ = attempt;
  door_.verify(attempt);
}

Login Caller::adopt(const security::Verdict& verdict) {
  attempt_.reset();
  if (verdict.is != Login::accepted) return verdict.is;
  const security::Principal& proved = verdict.principal;
  if (is_in() && (proved.name != principal().name || proved.tenant != tenant())) return Login::refused;
  security::Rights given(proved, address(), *door_.accounts());
  if (given.is_revoked()) return Login::refused;  // while it was checked
  if (!limited_) limited_ = std::make_unique<Limited>();
  limited_->rights = std::move(given);
  limited_->rights.set_client(limited_->client_id);
  limited_->seen = door_.version();
  limited_->changes_told = ++limited_->changes;
  limited_->run_out = false;
  if (has_name() && !limited_->owner) limited_->owner = loop_services().usage->owner(proved.tenant, proved.name);
  watch_expiry();
  return Login::accepted;
}

void Caller::announce(std::string_view client_id, ext::MqttTerms terms) {
  if (!loop_services().hooks || announced_ || !is_in()) return;
  constexpr std::size_t most_bytes = 1024;  // since nobody counts it
  announced_ = std::make_unique<Announced>(
      Announced{std::string(client_id.substr(0, most_bytes)), loop_services().loop.wall_clock().value, terms});
  tell_hooks(ext::Event::Kind::connected);
}

void Caller::tell_hooks(ext::Event::Kind kind, std::string_view name, std::optional<std::uint8_t> qos,
                        std::shared_ptr<const void> order) const {
  if (!announced_ || !loop_services().hooks->has_listeners()) return;
  const CallerView client(*this);
  static const Address none;
  const Address& local = stream_ ? stream_->local_address() : none;
  const ext::ClientEvent event{
      {kind, &client, name}, announced_->connected_ms, announced_->mqtt, local.ip, local.port, announced_->reason, qos,
      std::move(order)};
  loop_services().hooks->tell(event);
}

void Caller::announce_subscription(std::string_view name, std::optional<std::uint8_t> qos) const {
  tell_hooks(ext::Event::Kind::subscribed, name, qos);
}

void Caller::announce_unsubscription(std::string_view name) const {
  tell_hooks(ext::Event::Kind::unsubscribed, name);
}

void Caller::note_departure(const char* reason) {
  if (announced_ && *announced_->reason == 0) announced_->reason = reason;
}

void Caller::announce_departure(std::shared_ptr<const void> order) {
  tell_hooks(ext::Event::Kind::disconnected, {}, {}, std::move(order));
  announced_.reset();
}

void Caller::leave() {
  announce_departure(nullptr);
  attempt_.reset();
  unlimited_ = false;
  if (!limited_) return;
  door_.forget(limited_->watch);
  loop_services().loop.cancel(limited_->expiry);
  limited_.reset();
}

void Caller::set_client(std::string_view client_id) {
  if (!limited_) return;
  limited_->client_id = client_id;
  limited_->rights.set_client(client_id);
}

std::string Caller::begin_session() {
  if (has_changed()) return {};
  const LoopServices& services = loop_services();
  std::string secret =
      door_.house().verifier.load()->begin_session(principal(), *door_.accounts(), services.loop.wall_clock().value);
  return SessionCookie{NodeId{services.settings.node_id}, std::move(secret)}.text();
}

void Caller::end_session(std::string_view cookie, std::function<void(bool)> done) {
  const auto parsed = SessionCookie::parse(cookie);
  if (parsed && parsed->node.value != loop_services().settings.node_id)
    return ask_session_node(
        static_cast<LogServices&>(loop_services()), parsed->node, {parsed->secret, true},
        [done = std::move(done)](const security::Verdict& verdict) { done(verdict.is != Login::unavailable); });
  if (parsed) door_.house().verifier.load()->end_session(parsed->secret);
  done(true);
}

// -- changes ----------------------------------------------------------------------------------------------------------

const security::Rights& Caller::rights() const {
  static const security::Rights none;
  if (!limited_) return unlimited_ ? security::Rights::unlimited() : none;
  if (std::exchange(limited_->seen, door_.version()) != door_.version() && limited_->rights.refresh(*door_.accounts()))
    ++limited_->changes;
  return limited_->rights;
}

std::uint64_t Caller::rights_version() const {
  rights();
  return limited_ ? limited_->changes : 0;
}

void Caller::watch(std::function<void()> changed) {
  limited_->changed = std::move(changed);
  if (limited_->watch == 0) limited_->watch = door_.watch(*this);
}

void Caller::look_again() {
  const std::uint64_t now = rights_version();
  // A copy, since the session may end in it, and this with the session.
  if (std::exchange(limited_->changes_told, now) != now && limited_->changed) std::function(limited_->changed)();
}

void Caller::watch_expiry() {
  Loop& loop = loop_services().loop;
  loop.cancel(std::exchange(limited_->expiry, {}));
  if (principal().expires_ms == 0) return;
  limited_->expiry = loop.after(
      std::clamp<std::int64_t>(principal().expires_ms - loop.wall_clock().value, 1, kLookAtExpiryMs), [this, &loop] {
        limited_->expiry = {};
        if (loop.wall_clock().value < principal().expires_ms) return watch_expiry();
        limited_->run_out = true;
        limited_->rights.revoke();
        ++limited_->changes;
        look_again();
      });
}

// -- what it may ------------------------------------------------------------------------------------------------------

AuditEvent Caller::as_event() const {
  return {principal().name, address().text(), protocol_};
}

bool Caller::note(Verb verb, const Resource& resource, const security::Decision& decision) {
  if (!limited_ || !is_audited_ || (decision && !is_change(verb, resource.kind))) return decision.allowed;
  if (!decision) {
    ++loop_services().metrics.access_denied;
    if (const std::int64_t now_ms = loop_services().loop.now_ms(); now_ms - limited_->refusals_since_ms >= 1000) {
      limited_->refusals_since_ms = now_ms;
      limited_->refusals = 0;
    }
    if (++limited_->refusals > kAuditedRefusals) {
      door_.audit().leave_out();
      return false;
    }
  }
  AuditEvent event = as_event();
  event.event = decision ? "allowed" : "denied";
  event.what = std::string(to_string(verb)) + ' ' + to_string(resource);
  event.why = decision.why();
  door_.audit().note(std::move(event));
  return decision.allowed;
}

void Caller::note_change(std::string what) {
  if (!limited_) return;
  AuditEvent event = as_event();
  event.event = "allowed";
  event.what = std::move(what);
  door_.audit().note(std::move(event));
}

void Caller::note_setting(std::string_view of, std::string_view key, const std::optional<std::string>& value) {
  constexpr std::size_t most_bytes = 200;
  const std::string what = std::string(key.substr(0, most_bytes)) + " of " + std::string(of.substr(0, 2 * most_bytes));
  note_change(value ? "set " + what + " to " + value->substr(0, most_bytes) : "remove " + what);
}

void Caller::note_quota_change(const QuotaChange& change) {
  for (const auto& edit : change.edits)
    note_setting("the quota " + encode_quota_entity(change.entity), edit.key,
                 edit.value ? std::optional(encode_quota_value(*edit.value)) : std::nullopt);
}

std::optional<usage::Excess> Caller::check_disk_of_owner() const {
  return loop_services().usage->limits_disk() ? limited_->owner->check(usage::Resource::disk_bytes) : std::nullopt;
}

void Caller::note_denial(std::string what, std::string why) {
  ++loop_services().metrics.access_denied;
  door_.audit().note({principal().name, address().text(), protocol_, "denied", std::move(what), std::move(why)});
}

std::string Caller::check_topic_setting(std::string_view topic, std::string_view key, std::string_view value,
                                        std::string_view mirror) {
  // The topics of a mirror that was deleted have no other way to become writable while its source is down.
  const bool may_open = value.empty() && may(Verb::alter, kCluster);
  if (key == kMirrorSetting && value != mirror && protocol_ != kFederationService && !may_open)
    return "only a mirror sets mirror.name, and only an administrator removes it; see `braid mirror promote`";
  if (unlimited_ || key != "schema.validation.action") return {};
  if (const auto action = normalize_topic_config(key, value); !action || *action != "dead-letter") return {};
  const std::string dead_letters = std::string(topic).append(kDeadLetterSuffix);
  return allow(Verb::write, {Kind::topic, dead_letters}) ? "" : "no ACL allows writing to the topic " + dead_letters;
}

bool Caller::respects_session_owners() const {
  const SessionOwnership setting = loop_services().settings.mqtt_protocol.session_ownership;
  return limited_ && (setting == SessionOwnership::automatic ? needs_login() : setting == SessionOwnership::on);
}

const usage::OwnerRef& Caller::owner() const {
  static const usage::OwnerRef nobody;
  return limited_ ? limited_->owner : nobody;
}

security::AccountsRef Caller::read_accounts(bool admits_tenant_administrator) {
  const bool is_of_tenant = admits_tenant_administrator && rights().administers_tenant();
  return is_of_tenant || allow(Verb::describe, kCluster) ? door_.accounts() : nullptr;
}

bool Caller::change_accounts(AccountsEdit edit, AccountsChanged done, bool admits_tenant_administrator) {
  const bool is_of_tenant = admits_tenant_administrator && rights().administers_tenant();
  if (!is_of_tenant && !allow(Verb::alter, kCluster)) return false;
  tell_from_outside(door_.house().keeper, ChangeAccounts{as_event(), std::move(edit), &loop_services().loop,
                                                         std::move(done), is_of_tenant, std::string(tenant())});
  return true;
}

void Caller::change_own_password(std::string present, std::string wanted, bool keeps_connections,
                                 AccountsChanged done) {
  const auto edit = [name = principal().name, keeps_connections, present = std::move(present),
                     wanted = std::move(wanted), iterations = loop_services().settings.security.scram_iterations](
                        security::Accounts& accounts) -> Outcome<std::string> {
    const security::User* known = accounts.find_user(name);
    if (!known || known->is_disabled || !known->password.is_set() || !known->password.matches(present))
      return Unexpected{"to change your password, authenticate with your present password"};
    if (const std::string problem = secret_problem(wanted); !problem.empty()) return Unexpected{"password: " + problem};
    security::User user = *known;
    user.keeps_connections = keeps_connections;
    user.set_password(wanted, iterations);
    return accounts.put_user(name, std::move(user));
  };
  tell_from_outside(door_.house().keeper,
                    ChangeAccounts{as_event(), edit, &loop_services().loop, std::move(done), true});
}

}  // namespace braid
