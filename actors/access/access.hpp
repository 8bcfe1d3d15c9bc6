// Braid, Apache-2.0.
//
// The one thing that a client's session is given. It knows who the client is (Caller), and has all that does the work
// out of the session's reach: each protocol's Access has verbs that check, and hand out the part that is needed. What
// needs no check, such as giving back what a verb has handed out, comes as a handle that takes nothing else.
#pragma once

#include <map>
#include "actors/access/quotas.hpp"
#include "actors/access/record_acls.hpp"
#include "actors/door/caller.hpp"
#include "actors/log/services.hpp"
#include "actors/queues/interface.hpp"
#include "model/tenant.hpp"
#include "runtime/pinned.hpp"

namespace braid {

struct Services;

/// A queue's host, for what was delivered already.
using DeliveryUpkeep = Interface<Takes<Settle>, Takes<GrantCredit>, Answers<StopConsuming, ConsumeStopped>,
                                 Answers<SyncSettlements, SettlementsSynced>>;

enum class Direction : std::uint8_t { produce, consume };

class ConnectionAccess : public Caller {
 public:
  ConnectionAccess(Caller caller, LogServices& services) : Caller(std::move(caller)), services_(services) {}

  /// Draws from the quota of a user who has logged in. Past it `is_over_quota` holds until `resume` runs.
  template <class Self, class Resume>
  void charge(Self* self, Direction direction, std::size_t bytes, Resume resume) {
    if (is_unlimited()) return;
    const std::int64_t pause_ms = draw_ms(direction, bytes);
    if (pause_ms == 0) return;
    ++services_.metrics.quota_pauses;
    pause(self, direction, services_.loop.now_ms() + pause_ms, resume);
  }
  bool is_over_quota(Direction direction) const {
    return meter_ && meter_->pauses[static_cast<std::size_t>(direction)].running();
  }
  bool is_over_any_quota() const { return is_over_quota(Direction::produce) || is_over_quota(Direction::consume); }

  /// Counts the connection for `owner`, unless that has too many. Only the first call that succeeds has an effect.
  std::optional<usage::Excess> count_connection(const usage::OwnerRef& owner);

  /// The result is good until the rights change.
  RecordAcls acls() const { return {rights(), services_.routes}; }
  /// `verb` is `replay` or `write`. A grant is computed again only when the ACLs or the topics have changed.
  Grant grant(Verb verb, std::string_view topic);
  Grant grant(Verb verb, const Topic& topic);
  /// Of MQTT names as the client says them, and as they are `whole`.
  security::Decision decide_names(Verb verb, std::string_view names, std::string_view whole) const;

 protected:
  /// Null while the cluster has none. Without a client id only those of users count.
  const SessionQuotas* quotas_for(std::optional<std::string_view> client_id);

 private:
  QuotaBucket* find_bucket(Direction direction);
  std::int64_t draw_ms(Direction direction, std::size_t bytes);
  /// It may be for minutes, so it looks each second whether the quota was raised or deleted.
  template <class Self, class Resume>
  void pause(Self* self, Direction direction, std::int64_t until_ms, Resume resume) {
    const std::int64_t for_ms = std::min<std::int64_t>(until_ms - services_.loop.now_ms(), 1000);
    meter_->pauses[static_cast<std::size_t>(direction)] = self->after(for_ms, [=, this] {
      const QuotaBucket* bucket = services_.loop.now_ms() < until_ms ? find_bucket(direction) : nullptr;
      bucket && bucket->wait_us(services_.loop.now_us()) > 0 ? pause(self, direction, until_ms, resume) : resume();
    });
  }

  LogServices& services_;
  struct Meter {
    SessionQuotas quotas;
    std::array<Timer, 2> pauses;
  };
  std::unique_ptr<Meter> meter_;
  struct Grants {
    std::pair<std::uint64_t, std::uint64_t> versions;  ///< These are of the rights and the topics.
    std::map<std::pair<Verb, std::string>, Grant> by_topic = {};
  };
  std::unique_ptr<Grants> grants_;
  std::unique_ptr<usage::Charge> connection_;
};

}  // namespace braid
