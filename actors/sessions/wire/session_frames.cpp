// Braid, Apache-2.0.
//
// The wire forms of all that concerns MQTT sessions.
#include "actors/queues/queue_fields.hpp"
#include "actors/routing/origin/owner_fields.hpp"
#include "actors/routing/wire/delivery_fields.hpp"
#include "actors/sessions/remote/frames.hpp"
#include "actors/sessions/session_calls.hpp"
#include "actors/sessions/shares/share_frames.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<mqtt::QoS> last_value<mqtt::QoS> = mqtt::QoS::exactly_once;

BRAID_FIELDS(mqtt::WillMessage, &S::topic, &S::payload, &S::properties, &S::qos, &S::retain, &S::delay_s,
             &S::publisher);
BRAID_FIELDS(mqtt::RetainedCursor, &S::filter, &S::position, &S::qos, &S::subscription_identifier, &S::as_of);
BRAID_FIELDS(mqtt::UnreleasedIds::Publish, &S::name, &S::acknowledged, &S::uncertain);
BRAID_FIELDS(mqtt::FencingToken, &S::epoch, &S::number);
BRAID_FIELDS(mqtt::RemoteHolder, &S::id, &S::node, &S::first_epoch, &S::actor);

template <>
struct WireForm<Fifo<mqtt::RetainedCursor>> {
  using Form = std::vector<mqtt::RetainedCursor>;
  static Form pack(const Fifo<mqtt::RetainedCursor>& all) { return {all.begin(), all.end()}; }
  static Fifo<mqtt::RetainedCursor> unpack(Form form) {
    Fifo<mqtt::RetainedCursor> all;
    for (mqtt::RetainedCursor& each : form) {
      each.filter = each.filter.compact();
      each.position = each.position.compact();
      all.push_back(std::move(each));
    }
    return all;
  }
};

template <>
struct WireForm<mqtt::UnreleasedIds> {
  using Form = std::map<PacketId, mqtt::UnreleasedIds::Publish>;
  static Form pack(const mqtt::UnreleasedIds& ids) {
    Form form;
    ids.each([&](PacketId id, const mqtt::UnreleasedIds::Publish& publish) { form.emplace(id, publish); });
    return form;
  }
  static mqtt::UnreleasedIds unpack(const Form& form) {
    mqtt::UnreleasedIds ids;
    for (const auto& [id, publish] : form) ids.insert(id, publish);
    return ids;
  }
};

// Requests. The leader fills in the client identifier, the session and its queue.
BRAID_FIELDS(mqtt::RemoteClaim, &S::client_id, &S::clean_start, &S::expiry_s, &S::will, &S::user, &S::respects_owner,
             &S::holder);
BRAID_FIELDS(mqtt::ResumeConnection, &S::claim, &S::token, &S::session, &S::last_request, &S::shared_filters,
             &S::is_busy);
BRAID_FIELDS(mqtt::Departure, &S::accepted, &S::ended, &S::expiry_s, &S::will_waits, &S::retained, &S::unreleased);
BRAID_FIELDS(mqtt::SettleClient, &S::client_id, &S::holder, &S::keeps_will, &S::departure, &S::unacknowledged);
BRAID_FIELDS(mqtt::EndConnection, &S::settlement);
BRAID_FIELDS(mqtt::ConnectionsResumed, &S::shared_names);
BRAID_FIELDS(mqtt::ChangeSubscriptions::Line, &S::filter, &S::options, &S::wants_retained, &S::if_new);
BRAID_FIELDS(mqtt::ChangeSubscriptions, &S::removes, &S::lines, &S::is_unasked);
BRAID_FIELDS(mqtt::RetainedSent, &S::filter);
BRAID_FIELDS(mqtt::NoteIds, &S::begun, &S::released);
BRAID_FIELDS(Subscribe, &S::filters);
BRAID_FIELDS(Unsubscribe, &S::filters);
BRAID_FIELDS(MemberBusy, &S::busy);
BRAID_FIELDS(RetainedTaker, &S::session, &S::router, &S::qos, &S::subscription_identifier);
BRAID_FIELDS(QueueRetained, &S::deliveries, &S::as_of, &S::filter, &S::taker);
BRAID_CALL_FIELDS(mqtt::SessionRequest, &S::connection, &S::number, &S::body);

// Answers and events.
BRAID_FIELDS(mqtt::RequestFailed, );
BRAID_FIELDS(mqtt::LastingSession, &S::number, &S::may_have_messages, &S::shared_filters, &S::serving_since,
             &S::unreleased, &S::retained);
BRAID_FIELDS(mqtt::ClientClaimed, &S::granted, &S::failed, &S::resumed, &S::lasting, &S::is_foreign, &S::other_user,
             &S::took_over, &S::excess, &S::token);
BRAID_FIELDS(mqtt::ClientSettled, );
BRAID_FIELDS(mqtt::SubscriptionsChanged::Line, &S::refused, &S::existed, &S::as_of, &S::options);
BRAID_FIELDS(mqtt::SubscriptionsChanged, &S::stored, &S::lines);
BRAID_FIELDS(mqtt::IdsNoted, &S::stored);
BRAID_FIELDS(StoredForSessions, &S::error, &S::refused);
BRAID_FIELDS(RetainedQueued, &S::stored, &S::left_out);
BRAID_FIELDS(mqtt::TakenOver, &S::clean_start, &S::memory_is_short, &S::is_lost);
BRAID_FIELDS(Deliver, &S::deliveries);
BRAID_CALL_FIELDS(mqtt::SessionEvent, &S::connection, &S::number, &S::body);

// Shared subscriptions.
BRAID_FIELDS(mqtt::MemberStanding, &S::is_connected, &S::is_busy, &S::node);
BRAID_FIELDS(mqtt::JoinGroups, &S::client, &S::tenant, &S::filters, &S::standing);
BRAID_FIELDS(mqtt::LeaveGroups, &S::filters);
BRAID_FIELDS(mqtt::MembersReported, &S::names);
BRAID_FIELDS(mqtt::MemberGone, );
BRAID_CALL_FIELDS(mqtt::ShareRequest, &S::member, &S::number, &S::body);
BRAID_CALL_FIELDS(mqtt::ShareEvent, &S::member, &S::number, &S::body);

// Calls for operators and bridges.
BRAID_FIELDS(mqtt::SessionFacts, &S::client_id, &S::connection, &S::holder, &S::expiry_s, &S::away_since_ms, &S::queue,
             &S::logged, &S::subscriptions, &S::has_will, &S::filters);
BRAID_CALL_FIELDS(mqtt::DescribeSessions, &S::client_ids, &S::most_filters);
BRAID_CALL_FIELDS(mqtt::SessionsDescribed, &S::sessions);
BRAID_CALL_FIELDS(mqtt::ListSessions, &S::after, &S::limit, &S::search, &S::prefix, &S::connected);
BRAID_CALL_FIELDS(mqtt::SessionsListed, &S::client_ids, &S::total, &S::has_more);
BRAID_CALL_FIELDS(mqtt::RemoveSession, &S::client_id);
BRAID_CALL_FIELDS(mqtt::SessionRemoved, &S::has_failed, &S::is_in_use);

}  // namespace braid::calls
