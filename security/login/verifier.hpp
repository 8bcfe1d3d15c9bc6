// Braid, Apache-2.0.
//
// Whether a claim is true. One for the node, used from any thread. It works in up to three steps, each of which settles
// the matter or leaves it to the next, so that whoever calls can put each where it does no harm:
//
//   recall    microseconds    what is proved already, or was a while ago
//   compute   milliseconds    stretches a password, checks a signature
//   consult   waits           asks a service or a directory, reads the keys for tokens
#pragma once

#include <atomic>
#include <deque>
#include <functional>

#include "security/login/claim.hpp"
#include "security/login/issuer.hpp"
#include "security/login/remembered.hpp"

namespace braid::security {

struct Verdict {
  enum class Is : std::uint8_t { refused, accepted, unavailable };
  Is is = Is::refused;
  std::string why = {};  ///< for the operator; a client must not learn it
  Principal principal = {};
  std::optional<Password> keys = {};  ///< to be stored in the place of a foreign hash
};

class Verifier {
 public:
  explicit Verifier(const SecuritySettings& settings);

  const SecuritySettings& settings() const { return settings_; }

  struct Question {
    Claim claim;
    AccountsRef accounts;
    std::int64_t now_ms = 0;  ///< wall clock
  };
  std::optional<Verdict> recall(const Question& question);
  std::optional<Verdict> compute(const Question& question);
  /// The wall clock, for a question that waits: in line, and then for a source.
  using Clock = std::function<std::int64_t()>;
  Verdict consult(const Question& question, const Clock& present_ms);

  /// Whether anybody could know what the claim names.
  bool can_judge(const Claim& claim, const Accounts& accounts) const;
  /// Reads the keys for tokens; those of before stay when that fails. Waits.
  Outcome<std::string> refresh_keys();

  static constexpr std::int64_t kSessionMs = 12 * 3600'000;
  /// The secret of a new session. It ends with that time, its principal, that one's password, or the process.
  std::string begin_session(const Principal& principal, const Accounts& accounts, std::int64_t now_ms);
  void end_session(std::string_view secret) { sessions_.forget(secret); }

 private:
  bool has_sources() const { return !settings_.sources.http_url.empty() || !settings_.sources.ldap_url.empty(); }
  bool is_jwt(const Claim& claim) const { return !issuers_.empty() && looks_like_jwt(claim.secret); }
  /// Returns the issuer that the token names, or else the one of `security.jwt`. It is null if there is neither.
  Issuer* issuer_of(std::string_view token);
  static Verdict check_jwt(const Question& question, const Issuer& issuer);
  Verdict ask_sources(const Question& question, const Clock& present_ms);

  const SecuritySettings settings_;
  Remembered passwords_{100'000}, sessions_{10'000, 100};
  std::deque<Issuer> issuers_;                               ///< That of `security.jwt` is the last.
  std::array<std::atomic<std::int64_t>, 2> failed_ms_ = {};  ///< of service and directory
};

/// Of somebody whom a token, a source or an extension vouches for.
Verdict vouched(Principal principal, const Accounts& accounts);

/// A bearer token for scripts; `user` keeps its digest, in the place of an earlier one's.
std::string make_token(std::string_view name, User& user);

}  // namespace braid::security
