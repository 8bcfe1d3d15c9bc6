// Braid, Apache-2.0.
//
// Shared subscriptions under rules that change. Others stay while they are forbidden, and bring nothing; these would
// take messages from other members. So the session leaves them, and since MQTT has no way to tell the client, its
// connection joins them again when the right is back.
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/sessions/session_log.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
void put_share(FilterSet& set, std::string_view filter, const SubscribeOptions& options, std::uint64_t seed) {
  if (!set.has_room_for(filter)) return;
  set.insert(filter, seed, subscription_note_bytes);
  write_note({options}, set.note(filter));
}
}  // namespace

void Session::note_shared(std::string_view filter, const SubscribeOptions& options) {
  if (lasting_) lasting_->share_loops.insert(router_of(filter));
  if (access_.is_unlimited()) return;
  resting_shares_.erase(filter);
  put_share(shares_, filter, options, loop().random());
}

void Session::judge_shares() {
  const auto those_of = [this](const FilterSet& set, bool allowed) {
    std::vector<std::pair<Bytes, SubscribeOptions>> found;
    FilterSet::Walk all;
    set.walk(all, [&](std::string_view filter, const char* note) {
      if (access_.may_keep_shared(filter) == allowed) found.emplace_back(Bytes::copy(filter), read_note(note).options);
      return true;
    });
    return found;
  };

  for (const auto& [filter, options] : those_of(resting_shares_, true)) rejoin_share(filter, options);
  for (const auto& [filter, options] : those_of(shares_, false)) leave_share(filter, options);
}

void Session::leave_share(const Bytes& filter, const SubscribeOptions& options) {
  BRAID_LOG_LIMITED(warning, "mqtt", {{"client", access_.whole_id()}, {"topic", filter.view()}},
                    "a shared subscription is removed: the ACLs no longer allow it");
  shares_.erase(filter.view());
  // An exclusive one is free for others now.
  if (!is_exclusive(filter.view())) put_share(resting_shares_, filter.view(), options, loop().random());
  if (lasting_)
    return change_lasting(access_.unsubscribe(), {{}, 0, true, {{filter}}},
                          [this, filter](const SubscriptionsChanged& reply) {
                            if (!reply.lines.front().existed)
                              resting_shares_.erase(filter.view());  // it had been refused
                          });
  state_.filters.erase(filter.view());
  send(access_.router(router_of(filter.view())), ForgetSession{state_.number, {filter}});
}

void Session::rejoin_share(const Bytes& filter, const SubscribeOptions& options) {
  if (state_.filters.size() >= services_.settings.mqtt_protocol.max_subscriptions ||
      !state_.filters.has_room_for(filter.view()))
    return;
  note_shared(filter.view(), options);
  const auto joined = [this, filter] {
    if (phase_ != Phase::connected || !shares_.contains(filter.view())) return;
    tell_standing();
  };
  if (lasting_)
    return change_lasting(
        access_.subscribe_again().registry(),
        {.client_id = {}, .lines = {{filter, options}}, .subscriber = SubscriberActor(SessionActor(this))},
        [joined](const SubscriptionsChanged& reply) {
          if (!reply.lines.front().refused) joined();
        });
  state_.filters.insert(filter.view(), loop().random());
  braid::Subscribe request;
  request.filters.emplace_back(filter, options);
  sign(request);
  ask(
      this, access_.subscribe_again().router(router_of(filter.view())), std::move(request),
      [joined](const Subscribed&) { joined(); }, [](const caf::error&) {});
}

}  // namespace braid::mqtt
