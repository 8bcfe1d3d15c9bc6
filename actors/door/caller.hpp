// Braid, Apache-2.0.
//
// Who is at the other end of a connection, and what that client may. It begins outside, where it may nothing. On a
// broker that asks nobody it comes in without limits, and a check is one look at a flag.
//
// Part of its session, and used on that one's loop; it may be moved until it is first used.
#pragma once

#include <functional>
#include <memory>

#include <braid/built_in.hpp>
#include "actors/core/connection_gate.hpp"
#include "actors/door/keeper.hpp"
#include "model/usage/owner.hpp"
#include "runtime/stream.hpp"
#include "security/login/sasl.hpp"
#include "security/login/verifier.hpp"

namespace braid {

struct ClientFacts;
struct LoginAttempt;
struct QuotaChange;

using security::kCluster;
using security::Kind;
using security::Resource;
using security::Verb;
using Login = security::Verdict::Is;

class Caller {
 public:
  /// `stream` is there until `leave`.
  Caller(Door& door, const char* protocol, const Stream& stream, Admission admission)
      : door_(door), protocol_(protocol), stream_(&stream), admission_(std::move(admission)) {}

  /// One with the same rights and no connection, for work that may outlive this: it is in, and never logs in again.
  Caller deputy() const;
  /// One without a connection, which is outside until `enter_as_vouched`.
  static Caller of_other_node(Door& door, const char* protocol) { return {door, protocol, nullptr}; }
  /// A deputy for an extension: with the rights of that role, or without one all.
  static Caller of_extension(Door& door, const char* name, const std::string& role);

  LoopServices& loop_services() const;
  /// Its protocol, its user and its connection.
  void describe(ClientFacts& facts) const;

  // Who it is.
  bool needs_login() const;
  bool takes_anonymous() const;
  bool is_encrypted() const { return stream_ && stream_->tls(); }
  /// Whom TLS has proved; empty: nobody.
  std::string_view transport_user() const { return stream_->tls() ? stream_->tls()->user : std::string_view(); }
  /// Whether a broker that needs no log-in would look at this claim at all.
  bool can_judge(const security::Claim& claim) const;
  /// As whom TLS has proved, else as nobody where that is allowed.
  bool enter_unnamed();
  /// For a connection that the broker has made to itself.
  void enter_as_broker() { unlimited_ = true; }
  /// For a trace: from now on its refusals are neither counted nor audited.
  void stop_auditing() { is_audited_ = false; }
  /// For a request whose sender another node has authenticated: as `proved`, or else without limits. Returns false if
  /// this node's users and settings do not allow that.
  bool enter_as_vouched(const std::optional<security::Principal>& proved, const security::AddressRange& from);
  /// Counts and audits that the client is sent away because that has failed.
  void note_unnamed();
  /// `done(Login)` runs in the context of `self`, the session, at once or later. Who is in already has to be the same.
  template <class Self, class Done>
  void log_in(Self* self, security::Claim claim, Done done) {
    if (!needs_login() && !has_name() && !can_judge(claim)) {
      enter_without_login();
      return done(Login::accepted);
    }
    verify(std::move(claim),
           self->guard([this, done](const security::Verdict& verdict) mutable { done(adopt(verdict)); }));
  }
  /// Whether `signature` is the HMAC-SHA1 of both texts with that user's present secret key, in base64.
  bool is_signed_by(std::string_view user, std::string_view fields, std::string_view body,
                    std::string_view signature) const;
  /// Signs a text with the secret that all nodes share. The result is empty if the cluster has never had a user.
  std::string sign_for_cluster(std::string_view purpose, std::string_view text) const;
  bool is_logging_in() const { return attempt_ != nullptr; }
  std::unique_ptr<security::SaslExchange> begin_sasl(security::Mechanism mechanism) const;
  security::SaslExchange::Step step_sasl(security::SaslExchange& exchange, std::string_view message) const;
  /// Its place among the connections, for the session of another protocol that it turns out to speak.
  Admission give_up_admission() { return std::move(admission_); }
  /// For the hooks of extensions: it is connected, until `leave`; it has subscribed to a filter or a queue, or
  /// has said that it wants no more of one.
  void announce(std::string_view client_id, ext::MqttTerms terms = {});
  void announce_subscription(std::string_view name, std::optional<std::uint8_t> qos = {}) const;
  /// `reason` is a literal, for the event that `leave` causes.
  void note_departure(const char* reason);
  /// Causes that event now. `order` is as in `ext::ClientEvent`.
  void announce_departure(std::shared_ptr<const void> order);
  void announce_unsubscription(std::string_view name) const;
  /// It is outside again. In the session's `on_exit` at the latest.
  void leave();

  bool is_in() const { return unlimited_ || limited_; }
  bool is_unlimited() const { return unlimited_; }
  /// Whether it has logged in as a user.
  bool has_name() const { return limited_ && limited_->rights.principal().name != security::kAnonymous; }
  /// Whether an MQTT session may be taken over only by the user who created it.
  bool respects_session_owners() const;
  /// The accounts that what it keeps is counted in. Null if it has no name.
  const usage::OwnerRef& owner() const;
  std::string owner_key() const { return owner() ? owner()->key : std::string(); }
  /// The limit on disk space that keeps it from publishing, if there is one.
  std::optional<usage::Excess> check_disk() const {
    if (!limited_ || !limited_->owner) return std::nullopt;
    return check_disk_of_owner();
  }
  /// As of now.
  const security::Rights& rights() const;
  const security::Principal& principal() const { return rights().principal(); }
  std::string_view tenant() const { return limited_ ? limited_->rights.principal().tenant : std::string_view(); }
  /// `changed` runs soon after its rights have changed or are revoked, and when its log-in has run out.
  template <class Self, class Changed>
  void watch(Self* self, Changed changed) {
    if (limited_) watch(self->guard(std::move(changed)));
  }
  /// Its user or its rules have changed since its log-in, its password perhaps. Not for who watches them.
  bool has_changed() const { return limited_ && rights_version() != limited_->changes_told; }
  bool has_run_out() const { return limited_ && limited_->run_out; }

  // What it may.
  /// For leaving out of a list what it may not see.
  bool may(Verb verb, const Resource& resource) const { return unlimited_ || rights().decide(verb, resource); }
  /// For what it has asked for: refusals are counted and audited, and so is leave to change something.
  bool allow(Verb verb, const Resource& resource) {
    return unlimited_ || note(verb, resource, rights().decide(verb, resource));
  }

  /// Audits a change whose verb does not say what it is.
  void note_change(std::string what);

  /// Audits that a setting or a quota is set, or is removed if there is no value.
  void note_setting(std::string_view of, std::string_view key, const std::optional<std::string>& value);
  void note_quota_change(const QuotaChange& change);
  /// Audits a refusal that no ACL has decided.
  void note_denial(std::string what, std::string why);
  /// Returns why it may not give a topic that setting, or an empty text. `mirror` is the topic's present mirror, which
  /// only a mirror may change. Whoever sends dead letters to a topic must be allowed to write there, since they are not
  /// checked later.
  std::string check_topic_setting(std::string_view topic, std::string_view key, std::string_view value,
                                  std::string_view mirror = {});
  /// Null unless it may describe the cluster, or administers a tenant where that is enough.
  security::AccountsRef read_accounts(bool admits_tenant_administrator = false);
  /// False, and `done` is not called, unless it may alter the cluster, or administers a tenant where that is enough.
  [[nodiscard]] bool change_accounts(AccountsEdit edit, AccountsChanged done, bool admits_tenant_administrator = false);
  void change_own_password(std::string present, std::string wanted, bool keeps_connections, AccountsChanged done);
  /// Returns the cookie of a new console session, or an empty string when it `has_changed`.
  std::string begin_session();
  /// `done` runs at once or later. It gets false if the node that has the session does not answer.
  void end_session(std::string_view cookie, std::function<void(bool)> done);

  /// Whatever was decided under the same number holds.
  std::uint64_t rights_version() const;

 protected:
  /// Audits a decision, and returns it.
  bool note(Verb verb, const Resource& resource, const security::Decision& decision);
  void set_client(std::string_view client_id);

 private:
  friend class CallerView;
  friend class Door;
  struct Limited {
    security::Rights rights;
    std::uint64_t seen = 0;  ///< the door's version
    std::uint64_t changes = 1, changes_told = 1;
    std::string client_id;
    usage::OwnerRef owner;
    std::function<void()> changed;
    std::uint64_t watch = 0;
    TimerId expiry;
    bool run_out = false;
    std::int64_t refusals_since_ms = 0;
    std::uint32_t refusals = 0;
  };
  Caller(Door& door, const char* protocol, std::nullptr_t) : door_(door), protocol_(protocol), stream_(nullptr) {}
  security::AddressRange address() const;
  void verify(security::Claim claim, std::function<void(const security::Verdict&)> done);
  bool enter_without_login();
  std::optional<usage::Excess> check_disk_of_owner() const;
  Login adopt(const security::Verdict& verdict);
  void watch(std::function<void()> changed);
  void watch_expiry();
  void look_again();
  AuditEvent as_event() const;

  Door& door_;
  const char* protocol_;
  const Stream* stream_;  ///< null: a deputy
  Admission admission_;
  std::shared_ptr<LoginAttempt> attempt_;
  std::unique_ptr<Limited> limited_;
  struct Announced {
    std::string id;
    std::int64_t connected_ms;
    ext::MqttTerms mqtt;
    const char* reason = "";
  };
  void tell_hooks(ext::Event::Kind kind, std::string_view name = {}, std::optional<std::uint8_t> qos = {},
                  std::shared_ptr<const void> order = {}) const;
  std::unique_ptr<Announced> announced_;  ///< null without extensions
  bool unlimited_ = false, is_audited_ = true;
};

}  // namespace braid
