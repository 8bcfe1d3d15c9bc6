// Braid, Apache-2.0.
//
// One connection of a link. After the greeting both ends do the same: they send records, receive records, and exchange
// live and retained messages. The two subclasses differ in the greeting, and in whom they report to.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/access/kafka_access.hpp"
#include "actors/access/services.hpp"
#include "actors/links/backlog.hpp"
#include "codecs/link/clock_skew.hpp"
#include "codecs/link/frames.hpp"
#include "runtime/connection_actor.hpp"

namespace braid::links {

class LiveExchange;
class RecordReceiver;
class RecordSender;
class RetainedReceiver;
class RetainedSender;

using LinkActor =
    Interface<Takes<Deliver>, Takes<MessagesStored>, Takes<RoutingDelayed>, Takes<Wake>, Takes<DrainSession>>;

/// What the greeting has settled.
struct Terms {
  std::string name;   ///< The link's or the site's name, for the log.
  std::string scope;  ///< Where this end stores its positions.
  std::string site;   ///< It is added to what this end receives. It is empty at the edge.
  std::string peer_cluster_id;
  /// The edge receives only these flows. Without them, ACLs decide.
  std::optional<std::vector<Flow>> accepted;
  std::vector<Flow> sent;
  std::shared_ptr<Backlog> backlog;  ///< It is of the flows that this end sends.
  std::vector<std::string> live;
  std::int64_t keep_alive_ms = 0, bytes_per_second = 0;
  bool latest_first = false;
  std::int32_t version = kProtocolVersion;
  std::int64_t defined_ms = 0;  ///< It is of the edge's clock.
  bool starts_at_latest = false, carries_retained = false;
};

struct Traffic {
  std::int64_t sent_bytes = 0, received_bytes = 0, live_dropped = 0;
};

class Connection : public ConnectionActor<LinkActor::base> {
 public:
  /// A connection ends after this many keep-alive intervals in which nothing has arrived.
  static constexpr std::int64_t kSilentIntervals = 3;

  Connection(caf::actor_config& config, Loop& loop, Services& its_services, Caller caller,
             std::unique_ptr<Stream> stream, std::shared_ptr<Traffic> traffic);
  ~Connection() override;
  const char* name() const override { return "link"; }
  void on_exit() override;

  Services& services;

  // The parts use these.
  const Terms& terms() const { return terms_; }
  const Caller& caller() const { return caller_; }
  kafka::Access& topics() { return *topics_; }
  Traffic& traffic() { return *traffic_; }
  PublishingActor source() { return this; }
  RecordSender& record_sender() { return *sender_; }
  /// It is null if retained messages do not cross.
  RetainedSender* retained_sender() { return retained_sender_.get(); }
  /// Returns nothing while the skew is unknown.
  std::optional<std::int64_t> peer_ahead_ms() const;
  /// What turns a time of the other side into one of this side. It is 0 if the clocks agree as far as can be measured.
  std::int64_t clock_shift_ms() const;
  /// When the link was defined, by this side's clock. It is 0 if that is unknown.
  std::int64_t defined_ms() const;
  bool may_create_topics() const { return terms_.accepted || services.settings.kafka_protocol.auto_create_topics; }
  std::size_t max_frame_bytes() const;
  std::size_t unsent_bytes() { return stream().unsent_bytes(); }
  /// Returns the size of the frame.
  std::size_t send_frame(const Frame& frame);
  /// Tells the other side why, and ends the connection.
  void end(const std::string& reason);
  /// Pauses or resumes reading, according to the work that is waiting.
  void reconsider_flow();
  /// Runs `work` here if it is small and else on another thread, and then `then` here.
  void compute(bool is_small, std::function<void()> work, std::function<void()> then);

 protected:
  behavior_type make_behavior() override;

  virtual void begin() = 0;
  /// Takes the first frame. No other is taken until `open`.
  virtual void greet(const Frame& frame) = 0;
  /// It is called regularly once the other side's first status has come.
  virtual void report() = 0;
  /// It is called once, unless the node ends the actor.
  virtual void ended(const std::string& reason) = 0;

  /// Ends the greeting. The caller must have logged in.
  void open(Terms terms);
  bool is_open() const { return sender_ != nullptr && !is_ending_; }
  std::int64_t silent_ms() const { return loop().now_ms() - heard_ms_; }
  /// What the other side has last said about the topics that it sends.
  std::vector<TopicStatus> peer_status() const;
  /// Maps each topic that the other side sends to its target, or to an empty text while it has no open stream. It is
  /// null until the other side has named its topics.
  Json incoming_flows() const;

  Caller caller_;

 private:
  void received(ReceiveBuffer& buffer) override;
  void closed(CloseReason reason) override;
  void take_frame(Frame& frame);
  void take_status(Status status);
  bool must_pause();
  void tick();
  void send_status();
  void send_clock();
  void take_clock(const Clock& frame);
  void finish(const std::string& reason);

  const std::shared_ptr<Traffic> traffic_;
  Terms terms_;
  std::optional<kafka::Access> topics_;
  std::unique_ptr<RecordSender> sender_;
  std::unique_ptr<RecordReceiver> receiver_;
  std::unique_ptr<LiveExchange> live_;
  std::unique_ptr<RetainedSender> retained_sender_;
  std::unique_ptr<RetainedReceiver> retained_receiver_;
  ClockSkew skew_;
  std::optional<std::vector<TopicStatus>> peer_status_;
  std::optional<std::vector<TopicStatus>> sent_status_;
  Timer timer_;
  std::int64_t heard_ms_ = 0, sent_ms_ = 0, peer_status_ms_ = 0, next_status_ms_ = 0;
  std::size_t routing_delays_ = 0;
  bool is_greeted_ = false, is_paused_ = false, is_ending_ = false, has_logged_skew_ = false;
};

}  // namespace braid::links
