// Braid, Apache-2.0.
#include "security/login/verifier.hpp"

#include "model/tenant.hpp"
#include "model/utf8.hpp"
#include "security/login/sources.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

/// "braid.USER.SECRET", the user in base64.
constexpr std::string_view kTokenBegins = "braid.";
/// A source that hangs would make all wait for it.
constexpr std::int64_t kLeftAloneMs = 1000;

Verdict refused(std::string why) {
  return {Verdict::Is::refused, std::move(why)};
}

Verdict accepted(Principal principal, const Accounts& accounts) {
  if (!is_valid_name(principal.name) || principal.name == kAnonymous) return refused("the user name is invalid");
  const auto account = accounts.find(user_subject(principal.name));
  if (account && account->user && account->user->is_disabled) return refused("the user is disabled");
  if (account && account->deleted && account->deleted->had_tenant && principal.tenant.empty())
    return refused("that user of a tenant was deleted");
  return {Verdict::Is::accepted, {}, complete(std::move(principal), accounts)};
}

Verdict accepted_with(Credential credential, std::string name, const Accounts& accounts) {
  return accepted({.name = std::move(name), .credential = credential}, accounts);
}

const Password* password_of(std::string_view name, const Accounts& accounts) {
  const User* user = accounts.find_user(name);
  return user && user->password.is_set() ? &user->password : nullptr;
}

std::string stamp_of(std::string_view name, const Accounts& accounts) {
  const User* user = accounts.find_user(name);
  return user ? user->serial + user->password.stamp() + user->token_digest + user->tenant : std::string();
}

std::string both_of(const Claim& claim) {
  return std::to_string(claim.user.size()) + ':' + claim.user + claim.secret;
}

std::optional<std::string> owner_of_token(std::string_view token, const Accounts& accounts) {
  if (!token.starts_with(kTokenBegins)) return std::nullopt;
  std::string_view rest = token.substr(kTokenBegins.size());
  auto name = from_base64(take_until(rest, '.'));
  const User* user = name ? accounts.find_user(*name) : nullptr;
  return same_secret(digest(Hash::sha256, token), user ? user->token_digest : "") ? name : std::nullopt;
}

/// A password that a source took is stamped with its address.
bool is_of_source(const Remembered::Entry& entry, const SourceSettings& sources) {
  return entry.stamp == sources.http_url || entry.stamp == sources.ldap_url;
}

/// Also when the clock was put back.
bool is_within(std::int64_t span_ms, std::int64_t since_ms, std::int64_t now_ms) {
  return std::abs(now_ms - since_ms) < span_ms;
}

}  // namespace

/// Where people choose their own names one will choose `admin`.
Verdict vouched(Principal principal, const Accounts& accounts) {
  const User* user = accounts.find_user(principal.name);
  if (user && user->password.is_set()) return refused("a local user of that name has a password");
  if (!principal.tenant.empty() && (!is_valid_tenant(principal.tenant) || (user && user->tenant != principal.tenant)))
    return refused("the tenant is invalid, or is not that user's");
  return accepted(std::move(principal), accounts);
}

std::string make_token(std::string_view name, User& user) {
  std::string token = std::string(kTokenBegins) + to_base64(name) + '.' + random_word();
  std::erase(token, '=');
  user.token_digest = digest(Hash::sha256, token);
  return token;
}

Verifier::Verifier(const SecuritySettings& settings) : settings_(settings) {
  for (const JwtSettings& each : settings_.more_issuers)
    issuers_.emplace_back(each, settings_.sources, "security.jwt.issuers: " + each.issuer);
  if (settings_.jwt.is_set()) issuers_.emplace_back(settings_.jwt, settings_.sources, "security.jwt.keys");
}

bool Verifier::can_judge(const Claim& claim, const Accounts& accounts) const {
  if (claim.by == Claim::By::signature) return accounts.find_user(claim.user) != nullptr;
  if (claim.by != Claim::By::password && claim.by != Claim::By::transport) return true;
  return accounts.find_user(claim.user) || is_jwt(claim) || (claim.by == Claim::By::password && has_sources());
}

std::optional<Verdict> Verifier::recall(const Question& question) {
  const auto& [claim, accounts, now_ms] = question;
  const Password* password = password_of(claim.user, *accounts);
  switch (claim.by) {
    case Claim::By::nothing:
      return refused(claim.user.empty() ? "the client's authentication message is malformed"
                                        : "wrong password, or no keys for that mechanism");
    case Claim::By::transport:
      if (const auto account = accounts->find(user_subject(claim.user)); account && account->deleted)
        return refused("that user was deleted");
      return accepted({claim.user}, *accounts);
    case Claim::By::signature:
      return claim.secret.empty() ? refused("wrong signature, or the user has no secret key")
                                  : accepted_with(Credential::secret_key, claim.user, *accounts);
    case Claim::By::scram:
      return password && password->stamp() == claim.secret ? accepted_with(Credential::password, claim.user, *accounts)
                                                           : refused("the password has changed meanwhile");
    case Claim::By::session: {
      const auto session = sessions_.find(claim.secret);
      if (!session || now_ms >= session->principal.expires_ms ||
          session->stamp != stamp_of(session->principal.name, *accounts))
        return refused("the session has expired");
      return accepted(session->principal, *accounts);
    }
    case Claim::By::password:
    case Claim::By::token:
      break;
  }
  if (const auto owner = owner_of_token(claim.secret, *accounts); owner && (claim.user.empty() || claim.user == owner))
    return accepted_with(Credential::token, *owner, *accounts);
  if (is_jwt(claim)) return std::nullopt;
  if (claim.by == Claim::By::token) return refused("no such token");
  if (claim.secret.empty() || !is_valid_name(claim.user))
    return refused("the password is missing, or the user name is invalid");
  const auto known = passwords_.find(both_of(claim));
  if (known && password && known->stamp == password->stamp())
    return accepted_with(Credential::password, claim.user, *accounts);
  if (known && !password && is_of_source(*known, settings_.sources) &&
      is_within(settings_.sources.cache_ms, known->since_ms, now_ms))
    return vouched(known->principal, *accounts);
  return std::nullopt;
}

std::optional<Verdict> Verifier::compute(const Question& question) {
  const auto& [claim, accounts, now_ms] = question;
  if (is_jwt(claim)) {
    const Issuer* const issuer = issuer_of(claim.secret);
    if (!issuer) return refused("the token has another issuer");
    const auto known = issuer->keys();
    return known && known->has_key_for(claim.secret) ? std::optional(check_jwt(question, *issuer)) : std::nullopt;
  }
  // A fleet that shares a password waits here all at once.
  if (auto meanwhile = recall(question)) return meanwhile;
  const Password* password = password_of(claim.user, *accounts);
  // As much work whether or not there is such a user.
  if (!password || !password->foreign_hash.empty())
    stretch(Hash::sha256, claim.secret, claim.user, settings_.scram_iterations);
  if (!password) return has_sources() ? std::nullopt : std::optional(refused("no such user, or it has no password"));
  if (!password->matches(claim.secret)) return refused("wrong password");
  Verdict verdict = accepted_with(Credential::password, claim.user, *accounts);
  if (!password->foreign_hash.empty()) verdict.keys = Password::of(claim.secret, settings_.scram_iterations);
  passwords_.put(both_of(claim), {{}, now_ms, (verdict.keys ? *verdict.keys : *password).stamp()});
  return verdict;
}

Verdict Verifier::consult(const Question& question, const Clock& present_ms) {
  if (!is_jwt(question.claim)) return ask_sources(question, present_ms);
  Issuer* const issuer = issuer_of(question.claim.secret);
  if (!issuer) return refused("the token has another issuer");
  // Kafka's clients give up for good when they are told that their token is wrong.
  if (const auto read = issuer->look_for_new_key(present_ms); !read) return {Verdict::Is::unavailable, read.error()};
  return check_jwt(question, *issuer);
}

Verdict Verifier::ask_sources(const Question& question, const Clock& present_ms) {
  const auto& [claim, accounts, now_ms] = question;
  if (auto meanwhile = recall(question)) return *meanwhile;
  if (!is_utf8(claim.secret)) return refused("the password is not valid text");
  const SourceSettings& sources = settings_.sources;
  const std::pair<const std::string&, decltype(&ask_directory)> all[] = {{sources.http_url, ask_http_service},
                                                                         {sources.ldap_url, ask_directory}};
  std::string away;
  for (std::size_t i = 0; i < std::size(all); ++i) {
    if (all[i].first.empty()) continue;
    // All that have queued up behind one that hung get by here meanwhile, and do not wait their own time as well.
    if (is_within(kLeftAloneMs, failed_ms_[i], present_ms())) {
      away = "an authentication source did not answer a moment ago";
      continue;
    }
    const SourceAnswer answer = all[i].second(sources, claim.user, claim.secret);
    if (!answer) {
      away = answer.error();
      // One that stumbles over a name is still there for all others.
      if (!away.ends_with(kUnclearAnswer)) failed_ms_[i] = present_ms();
    } else if (*answer) {
      passwords_.put(both_of(claim), {**answer, now_ms, all[i].first});
      return vouched(**answer, *accounts);
    } else if (const auto taken = passwords_.find(both_of(claim)); taken && taken->stamp == all[i].first) {
      passwords_.forget(both_of(claim));  // it has taken its yes back, whether or not the other is there
    }
  }
  if (away.empty()) return refused("no authentication source accepts that user and password");
  const auto known = passwords_.find(both_of(claim));
  if (known && is_of_source(*known, sources) && is_within(sources.cache_ms + sources.grace_ms, known->since_ms, now_ms))
    return vouched(known->principal, *accounts);
  return {Verdict::Is::unavailable, away};
}

Issuer* Verifier::issuer_of(std::string_view token) {
  const std::string claimed = settings_.more_issuers.empty() ? "" : claimed_issuer(token);
  for (Issuer& each : issuers_)
    if (each.settings.issuer == claimed || &each.settings == &settings_.jwt) return &each;
  return nullptr;
}

Outcome<std::string> Verifier::refresh_keys() {
  std::string errors;
  for (Issuer& each : issuers_)
    if (const auto read = each.refresh(); !read) errors.append(errors.empty() ? "" : "; ").append(read.error());
  if (errors.empty()) return ok;
  return Unexpected{errors};
}

Verdict Verifier::check_jwt(const Question& question, const Issuer& issuer) {
  const auto& [claim, accounts, now_ms] = question;
  const auto known = issuer.keys();
  if (!known) return {Verdict::Is::unavailable, "security.jwt.keys could not be read yet"};
  auto principal = known->verify(claim.secret, issuer.settings, now_ms);
  if (!principal) return refused(principal.error());
  // Beside a password clients have to send some name, and send any.
  if (claim.by == Claim::By::token && !claim.user.empty() && claim.user != principal->name)
    return refused("the token belongs to another user");
  return vouched(std::move(*principal), *accounts);
}

std::string Verifier::begin_session(const Principal& principal, const Accounts& accounts, std::int64_t now_ms) {
  Remembered::Entry entry{principal, now_ms, stamp_of(principal.name, accounts)};
  entry.principal.expires_ms =
      std::min(principal.expires_ms != 0 ? principal.expires_ms : INT64_MAX, now_ms + kSessionMs);
  std::string secret = random_word();
  sessions_.put(secret, std::move(entry));
  return secret;
}

}  // namespace braid::security
