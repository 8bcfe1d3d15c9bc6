// Braid, Apache-2.0.
//
// The way of a message from an MQTT client into the broker. What one read of a socket brought is gathered into one
// batch per partition and one for live subscribers, so that the cost of an actor message and of a record batch is paid
// per read. Owned by one actor, which gets the outcome of every publish that it wants to acknowledge.
//
// Batches with retained messages go to subscribers through the keeper of those, which keeps and routes in one step.
// Live ones behind them go the same way until it has answered, so that none overtakes another.
//
// In a cluster every batch goes to the origin instead (actors/routing/origin/), after its topic has stored it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/routing/mapping.hpp"
#include "actors/routing/services.hpp"
#include "actors/sessions/acknowledger.hpp"
#include "codecs/mqtt/errors.hpp"
#include "codecs/mqtt/packets.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

/// Of a message that may come only once (actors/log/publish_names.hpp).
struct PublishOnce {
  std::uint64_t name = 0;  ///< 0: it may come more often
  bool again = false;      ///< it may have come before, on another connection
};

/// Of a reason that `Publisher::flush` gives, for who has no client to tell: a journal that is busy is no limit that
/// lasts, so the message is tried again as after a failed write.
inline ReasonCode busy_as_failed(ReasonCode reason) {
  return reason == ReasonCode::quota_exceeded ? ReasonCode::unspecified_error : reason;
}

class Publisher {
 public:
  using Receipt = Acknowledger::Receipt;
  /// `publisher` is the client's number, for No Local; 0 for none. Keys in the topics of its `tenant` are names as it
  /// says them, and so the same that its Kafka clients say.
  Publisher(RoutingServices& services, std::uint64_t publisher, std::string_view tenant = {})
      : services_(services), publisher_(publisher), tenant_(tenant) {}

  /// For whom the next messages are published.
  void speak_for(std::uint64_t publisher, std::string_view tenant) {
    publisher_ = publisher;
    tenant_ = tenant;
    way_is_known_ = false;
  }
  /// Its records get the name of the bridge that publishes them, so that the bridge does not send them back.
  void mark_as_bridged(std::string_view bridge) { bridge_ = std::make_unique<const std::string>(bridge); }
  /// Whom the retained messages of the next flush are counted for.
  void set_owner(usage::OwnerRef owner) { owner_ = std::move(owner); }
  /// All that was flushed has been given to the routers that it concerns, and is stored where it is to be.
  bool idle() const { return storing_.empty() && in_flight_bytes_ == 0; }

  /// Adds a message to those of the current read. `topic` is a valid topic name; the publish's own topic may be an
  /// alias. `acknowledger` is told of `receipt` for each part.
  void add(std::string_view topic, const Publish& publish, Acknowledger& acknowledger, Receipt receipt, Timestamp now,
           const PublishOnce& once = {});

  /// Forgets what was added and not sent.
  void discard() {
    groups_.clear();
    full_.clear();
    live_loops_ = {};
    way_is_known_ = false;
  }
  /// Sends what was added. `done(receipts, reason)` is called in `self`'s context whenever a part is finished.
  /// `self` answers MessagesStored messages by calling `stored`.
  template <class Self, class Done>
  void flush(Self* self, Done done);
  template <class Done>
  void stored(const MessagesStored& message, Done done);

  /// Bytes of batches that are on their way.
  std::size_t in_flight_bytes() const { return in_flight_bytes_; }

 private:
  /// Routers say nothing of a live batch that nobody waits for, and their mailboxes are in no account: a publisher on a
  /// quicker loop has left 260 MB in one. So behind this much they are asked to answer, and until then it is on its
  /// way.
  static constexpr std::size_t kUnconfirmedBytes = 1u << 20;

  using Receipts = std::vector<Receipt>;
  struct Group {
    TopicRef topic;  ///< null for live traffic
    PartitionId partition;
    BatchBuilder builder;
    std::string flags;
    std::vector<std::uint64_t> names;  ///< by record, as far as some has one
    Receipts receipts;
    bool retains = false;
    Receipts retained;  ///< of its retained messages, which are acknowledged when they are kept as well
    Group(TopicRef stored_in, PartitionId where, std::size_t max_bytes)
        : topic(std::move(stored_in)), partition(where), builder(max_bytes) {}
  };
  struct Sealed {
    TopicRef topic;
    PartitionId partition;
    Bytes batch, flags;
    OnceNames once;
    Receipts receipts;
    bool retains = false;
    Receipts retained;
  };

  /// Where messages of one name go.
  struct Way {
    std::string name;
    TopicRef topic;  ///< null for live traffic
    PartitionId partition;
    LoopSet loops;             ///< with subscribers near the name of live traffic
    std::size_t key_from = 0;  ///< behind the tenant
  };
  const Way& way_of(std::string_view name);
  /// A node without a majority passes a message of QoS 0 to its own subscribers, and stores nothing of it.
  void add_while_cut_off(std::string_view topic, const Publish& publish, Timestamp now);
  Group& group_for(const TopicRef& topic, PartitionId partition);
  bool put(Group& group, Timestamp now, std::string_view topic, const Publish& publish, std::uint8_t flags,
           Receipt receipt, const PublishOnce& once);
  static Sealed seal(Group& group);
  template <class Self, class Done>
  void send(Self* self, Sealed sealed, LoopSet loops, const Done& done);
  template <class Self, class Done>
  void append(Self* self, Sealed sealed, StoreReceipt retained, Done done);
  template <class Self, class Done>
  void route_through_keeper(Self* self, Sealed sealed, StoreReceipt retained, Done done);

  template <class Self, class Done>
  void route_across_nodes(Self* self, Sealed sealed, StoreReceipt retained, Done done);

  RoutingServices& services_;
  std::uint64_t publisher_;
  std::string tenant_;
  std::unique_ptr<const std::string> bridge_;
  usage::OwnerRef owner_;
  RecordEncoder encoder_;
  Way way_;                      ///< of the last message; mostly the next one of the read has the same name
  bool way_is_known_ = false;    ///< in the current read
  bool is_in_cluster_ = false;   ///< It is looked up once for each read.
  std::vector<Group> groups_;    ///< of the current read; few, searched in line
  std::vector<Sealed> full_;     ///< groups of the current read that were full
  LoopSet live_loops_;           ///< with subscribers near the names of the current read's live messages
  std::uint32_t at_keeper_ = 0;  ///< live batches that the keeper of retained messages has not routed yet
  std::uint32_t finished_ = 0;   ///< of `storing_`: fewer than half, or there is none
  /// Parts of publishes that somebody has yet to store: retained messages with their keeper, those of a batch with
  /// sessions that outlive their connection.
  struct Storing {
    std::uint64_t token = 0;
    Receipts receipts;
    std::int64_t missing = 1;  ///< answers
    bool counted = true;       ///< it is known how many there are
    ReasonCode reason = ReasonCode::success;
    std::size_t bytes = 0;  ///< of `in_flight_bytes_`
    bool is_finished() const { return counted && missing == 0; }
  };
  /// Null if it is finished.
  Storing* find_storing(std::uint64_t token) {
    const auto at = std::ranges::lower_bound(storing_, token, {}, &Storing::token);
    return at == storing_.end() || at->token != token || at->is_finished() ? nullptr : &*at;
  }
  template <class Done>
  void answer(Storing& storing, Done done);
  std::uint64_t next_token_ = 1;
  std::vector<Storing> storing_;  ///< by token. Mostly one or two, but the wills of a fleet are all here at once
  std::size_t in_flight_bytes_ = 0;
  std::size_t unconfirmed_bytes_ = 0;
  LoopSet unconfirmed_loops_;  ///< that got some of them
};

/// A session stops reading when routers ask for it; wills and the broker's own messages are few.
template <class Self>
PublishingActor source_of(Self* self) {
  if constexpr (requires { self->source(); })
    return self->source();
  else
    return {};
}

template <class Self, class Done>
void Publisher::flush(Self* self, Done done) {
  if (std::exchange(way_is_known_, false)) way_.topic.reset();
  if (groups_.empty() && full_.empty()) return;
  const LoopSet loops = std::exchange(live_loops_, {});
  // `done` may add to the next ones.
  std::vector<Sealed> full = std::exchange(full_, {});
  std::vector<Group> groups = std::exchange(groups_, {});
  for (Sealed& sealed : full) send(self, std::move(sealed), loops, done);
  for (Group& group : groups)
    if (!group.builder.empty()) send(self, seal(group), loops, done);
  if (!groups_.empty()) return;
  groups.clear();
  groups_ = std::move(groups);  // they have room
}

template <class Self, class Done>
void Publisher::send(Self* self, Sealed sealed, LoopSet loops, const Done& done) {
  StoreReceipt retained;
  if (sealed.retains) {
    retained = {next_token_++, self, owner_};
    storing_.push_back({retained.token, std::move(sealed.retained)});
    // The keeper answers before the disk has them, and nothing else counts its copies: to show, as a change, as a
    // batch.
    in_flight_bytes_ += storing_.back().bytes = 3 * sealed.batch.size();
  }
  if (is_in_cluster_) return route_across_nodes(self, std::move(sealed), std::move(retained), done);
  if (sealed.topic) return append(self, std::move(sealed), std::move(retained), done);
  if (sealed.retains || at_keeper_ != 0)
    return route_through_keeper(self, std::move(sealed), std::move(retained), done);
  PublishBatch message{nullptr, std::move(sealed.batch), std::move(sealed.flags), publisher_, source_of(self)};
  message.once = std::move(sealed.once);
  const bool waits = !sealed.receipts.empty() && !loops.empty() && services_.waits_for_sessions();
  unconfirmed_loops_ |= loops;
  const bool confirms = !loops.empty() && (unconfirmed_bytes_ += message.batch.pinned()) >= kUnconfirmedBytes;
  if (confirms) loops = std::exchange(unconfirmed_loops_, {});
  if (waits || confirms) {
    message.stored = {next_token_++, self};
    storing_.push_back({message.stored.token, waits ? std::move(sealed.receipts) : Receipts(),
                        static_cast<std::int64_t>(loops.size())});
    if (confirms) in_flight_bytes_ += storing_.back().bytes = std::exchange(unconfirmed_bytes_, 0);
  }
  loops.each([&](std::size_t i) { self->send(services_.routers[i], message); });
  if (!waits) done(sealed.receipts, loops.empty() ? ReasonCode::no_matching_subscribers : ReasonCode::success);
}

template <class Self, class Done>
void Publisher::append(Self* self, Sealed sealed, StoreReceipt retained, Done done) {
  constexpr std::size_t request_bytes = 1024;  // while it waits for its partition, however small the batch
  const std::size_t bytes = sealed.batch.size() + request_bytes;
  in_flight_bytes_ += bytes;
  AppendBatch request;
  request.batch = std::move(sealed.batch);
  request.trusted = true;
  request.publish_flags = std::move(sealed.flags);
  request.publisher = publisher_;
  request.source = source_of(self);
  request.once = std::move(sealed.once);
  const std::uint64_t token = retained.token;
  request.retained = std::move(retained);
  services_.partitions.request(
      self, sealed.partition, std::move(request),
      [this, bytes, token, receipts = std::move(sealed.receipts), done](const Appended& appended) {
        in_flight_bytes_ -= bytes;
        // What its topic does not have is not retained either.
        if (appended.error != Errc::none) stored({token, appended.error}, done);
        done(receipts, reason_code(appended.error));
      });
}

template <class Self, class Done>
void Publisher::route_through_keeper(Self* self, Sealed sealed, StoreReceipt retained, Done done) {
  const std::size_t bytes = sealed.batch.size();
  in_flight_bytes_ += bytes;
  ++at_keeper_;
  const std::uint64_t token = retained.token;
  PublishBatch message{nullptr, std::move(sealed.batch), std::move(sealed.flags), publisher_, source_of(self)};
  message.once = std::move(sealed.once);
  // How many routers get it only the keeper knows.
  const std::uint64_t routing = next_token_++;
  if (!sealed.receipts.empty() && services_.waits_for_sessions()) message.stored = {routing, self};
  storing_.push_back({routing, std::move(sealed.receipts), 0, false});
  const auto routed = [this, bytes, routing, waits = static_cast<bool>(message.stored.waiter), done](
                          ReasonCode reason, std::uint32_t routers) {
    in_flight_bytes_ -= bytes;
    --at_keeper_;
    Storing* const storing = find_storing(routing);
    if (!storing) return;
    storing->counted = true;
    if (waits) storing->missing += routers;
    if (storing->reason == ReasonCode::success) storing->reason = reason;
    answer(*storing, done);
  };
  ask(
      self, services_.retained, Retain{std::move(message), std::move(retained)},
      [routed](const Retained& reply) {
        routed(reply.routers != 0 ? ReasonCode::success : ReasonCode::no_matching_subscribers, reply.routers);
      },
      [this, routed, token, done](caf::error) {
        stored({token, Errc::unknown_outcome}, done);
        routed(reason_code(Errc::unknown_outcome), 0);
      });
}

template <class Self, class Done>
void Publisher::route_across_nodes(Self* self, Sealed sealed, StoreReceipt retained, Done done) {
  constexpr std::size_t request_bytes = 1024;
  struct Sending {
    Retain request;
    Receipts receipts;
    std::size_t bytes = 0;
  };
  const auto sending = std::make_shared<Sending>(
      Sending{{{sealed.topic, sealed.batch, sealed.flags, publisher_, source_of(self), 0, {}, sealed.once},
               std::move(retained)},
              std::move(sealed.receipts),
              sealed.batch.size() + request_bytes});
  in_flight_bytes_ += sending->bytes;
  const auto finish = [this, sending, done](Errc error, bool is_wanted) {
    in_flight_bytes_ -= sending->bytes;
    if (error != Errc::none) stored({sending->request.receipt.token, error}, done);
    done(sending->receipts,
         error == Errc::none && !is_wanted ? ReasonCode::no_matching_subscribers : reason_code(error));
  };
  const auto route = [this, self, sending, finish] {
    ask(
        self, services_.origin, sending->request,
        [finish, is_stored = sending->request.published.topic != nullptr](const PublishRouted& routed) {
          finish(routed.error == Errc::none ? Errc::none : Errc::unknown_outcome, routed.is_wanted || is_stored);
        },
        [finish](const caf::error&) { finish(Errc::unknown_outcome, false); });
  };
  if (!sealed.topic) return route();
  AppendBatch request;
  request.batch = std::move(sealed.batch);
  request.trusted = request.is_routed_by_sender = true;
  request.source = source_of(self);
  request.once = std::move(sealed.once);
  services_.partitions.request(self, sealed.partition, std::move(request), [route, finish](const Appended& appended) {
    appended.error == Errc::none ? route() : finish(appended.error, false);
  });
}

template <class Done>
void Publisher::answer(Storing& storing, Done done) {
  if (!storing.is_finished()) return;
  const Storing finished = std::move(storing);
  // Not each by itself, which would move all behind it.
  if (2 * ++finished_ >= storing_.size()) {
    std::erase_if(storing_, [](const Storing& each) { return each.is_finished(); });
    finished_ = 0;
  }
  in_flight_bytes_ -= finished.bytes;
  done(finished.receipts, finished.reason);
}

template <class Done>
void Publisher::stored(const MessagesStored& message, Done done) {
  Storing* const storing = find_storing(message.token);
  if (!storing) return;
  --storing->missing;
  if (message.error != Errc::none) storing->reason = reason_code(message.error);
  answer(*storing, done);
}

}  // namespace braid::mqtt
