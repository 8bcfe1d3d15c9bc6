// Braid, Apache-2.0.
//
// The actor behind one Kafka connection. It takes all frames of a read, starts their requests side by side, and sends
// the answers in order. What a request does is its handler's (handlers/); what all of them share is here: framing,
// order, deadlines, limits, and the end.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/access/kafka_access.hpp"
#include "actors/access/quotas.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/kafka/call.hpp"
#include "actors/kafka/fetch_sessions.hpp"
#include "actors/kafka/parked_reads.hpp"
#include "actors/kafka/produce_batch.hpp"
#include "actors/kafka/response_queue.hpp"
#include "actors/log/partition/put_off_batches.hpp"
#include "codecs/kafka/header.hpp"
#include "codecs/kafka/messages/fetch.hpp"
#include "codecs/kafka/messages/produce.hpp"
#include "runtime/connection_actor.hpp"

namespace braid::kafka {

class FetchWork;

using SessionActor = Interface<Takes<Wake>, Takes<DrainSession>, Takes<RoutingDelayed>>;

/// Where this node is, as clients are told.
struct Endpoint {
  std::string host;
  std::int32_t port = 0;
};

/// A large request that is worked on in parts (request_parts.hpp).
class PartsOfRequest {
 public:
  virtual ~PartsOfRequest() = default;
};
template <class Response>
class AnswersOfParts : public PartsOfRequest {
 public:
  virtual void answered(std::uint32_t part, Response response) = 0;
};

class Session : public ConnectionActor<SessionActor::base>, public ConnectedClient {
 public:
  Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream,
          FetchSessions& fetch_sessions, const NamedListener* advertised);
  ~Session() override;
  const char* name() const override { return "kafka-session"; }
  void on_exit() override;
  bool describe_client(ClientFacts& facts, bool with_details) override;
  void kick(std::string_view reason) override;

  // For handlers.

  LoopServices& services() const { return services_; }
  /// Whatever a client names is opened here.
  Access& access() { return access_; }
  const Access& access() const { return access_; }
  FetchSessions& fetch_sessions() const { return fetch_sessions_; }
  const KafkaSettings& settings() const { return services_.settings.kafka_protocol; }
  /// Of the node that clients are told is the controller. It is the leader of shard 0, so that all nodes name the same.
  std::int32_t node_id() const {
    const cluster::Loan loan = services_.loans->of(cluster::kServiceShard);
    return loan.has_leader() ? loan.leader.value : services_.settings.node_id;
  }
  /// Its address, as of now: the leader may change while a request waits. No host if it lacks this listener.
  Endpoint endpoint() const;
  /// Likewise, of any node.
  Endpoint endpoint_of(std::int32_t node) const;
  bool leads_any() const {
    return !services_.is_in_cluster || services_.loans->count_of(NodeId{services_.settings.node_id}) > 0;
  }
  const std::string& peer_ip() const { return peer_ip_; }
  std::uint16_t peer_port() { return stream().peer().port; }
  /// What the client has said of its library, in ApiVersions.
  void set_software(std::string_view name, std::string_view version) {
    constexpr std::size_t most_bytes = 100;
    software_name_ = name.substr(0, most_bytes);
    software_version_ = version.substr(0, most_bytes);
  }
  const std::string& software_name() const { return software_name_; }
  const std::string& software_version() const { return software_version_; }
  /// What the client called itself in the request that is being started.
  std::string_view client_id() const { return client_id_; }
  bool draining() const { return draining_; }
  /// Whether a gap in a producer's sequence that has just been found may be told (handlers/produce.cpp).
  bool has_gap_lasted(const NumberedBatch& behind);
  bool has_gap() const { return gap_.has_value(); }
  /// If the gap was in this batch's series it is closed, and the next one has its own time.
  void close_gap(const NumberedBatch& stored) {
    if (gap_ && gap_->series == stored.series) gap_.reset();
  }
  PutOffBatches& put_off_batches() { return put_off_batches_; }

  template <class Response>
  void respond(const Call& call, const Response& response) {
    respond(call, response, call.version);
  }
  template <class Response>
  void respond(const Call& call, const Response& response, std::int16_t version) {
    if (call.part != 0) return answer_part(call, response);
    if constexpr (std::is_same_v<Response, FetchResponse>) charge_fetch(response);
    if constexpr (requires { response.throttle_time_ms; })
      if (const std::int32_t pause_ms = muted_for_ms(); pause_ms > 0) {
        Response told = response;
        told.throttle_time_ms = pause_ms;
        return encode_and_answer(call, told, version);
      }
    encode_and_answer(call, response, version);
  }
  /// Whoever works on the request in parts gets the answers to them, until it forgets them.
  void keep_parts(const Call& call, std::shared_ptr<PartsOfRequest> parts) { parts_[call.number] = std::move(parts); }
  void forget_parts(const Call& call) { parts_.erase(call.number); }
  template <class Response>
  void answer_part(const Call& call, Response response) {
    const auto found = parts_.find(call.number);
    if (found == parts_.end()) return;
    const std::shared_ptr<PartsOfRequest> parts = found->second;
    static_cast<AnswersOfParts<Response>&>(*parts).answered(call.part, std::move(response));
  }
  /// An answer that was written elsewhere.
  void respond_frame(const Call& call, EncodedFrame frame) {
    if (!frame) return end_after_encode_error(call, frame.error());
    answer(call, *std::move(frame));
  }
  /// For how long the client is told to wait: it has drawn too much.
  std::int32_t muted_for_ms() const;
  /// While held, no further request is begun (large_requests.hpp).
  void hold_requests() { ++holds_; }
  void release_requests();
  /// A question to a partition (handlers/fan_out.hpp) or a group. No further request is begun while many are open.
  void begin_question(std::size_t weight = 1) { questions_ += weight; }
  void end_question(std::size_t weight = 1);
  /// As `guard`, where an answer waits for other nodes, the catalog or another thread; to be called once. It may be a
  /// thousand times its request, and is not counted before it is made: no further request is begun while some wait.
  template <class Then>
  auto guard_answer(Then then) {
    ++unmade_answers_;
    return guard([this, then = std::move(then)](const auto&... news) mutable {
      then(news...);
      end_unmade_answer();
    });
  }
  bool is_ended() const { return ended_; }
  /// A node without a majority answers its Metadata all the same, at once and with all brokers: kafkajs asks for that
  /// behind a commit that was told NOT_COORDINATOR, and forgets what it was told if it fails. Not so for later
  /// versions of the request, since franz-go would not ask another node for five seconds.
  bool takes_old_news() const { return is_of_member_ && has_early_metadata_; }
  /// The request is done and has no answer.
  void respond_nothing(const Call& call) { answer(call, {}); }
  /// Counts partitions that the request creates or deletes. False, and nothing is counted, when the client's rate is
  /// used up and the request's version has a code for that (`strict`): then the request is not to be done.
  bool take_mutations(std::size_t partitions, bool strict);
  /// Of who was refused for want of room nothing is read for a moment; the answer says so.
  void hold_back_producer();
  bool is_open(const Call& call) const { return queue_.is_open(call.number); }
  /// Runs `expired` when `after_ms` have passed, unless the request was answered before.
  void set_deadline(const Call& call, std::int64_t after_ms, std::function<void()> expired);
  void drop_deadline(const Call& call) { queue_.drop_deadline(call.number); }
  /// The request waits for other clients: an ordered end does not wait for it. Of all that it was counted as
  /// `kept_bytes` remain.
  void set_patient(const Call& call, std::size_t kept_bytes = 0) { queue_.set_patient(call.number, kept_bytes); }
  void set_waiting(const Call& call) { queue_.set_waiting(call.number); }
  /// The request takes more than its size has told.
  void count_more(const Call& call, std::size_t bytes) { queue_.add(call.number, bytes); }
  /// Holds what the request was counted as, for one that is answered before its work is done.
  ResponseQueue::Held hold_beyond_answer(const Call& call) { return queue_.hold_beyond_answer(call.number); }
  /// Holds what a part of a request takes for a while.
  ResponseQueue::Held hold_bytes(std::size_t bytes) { return queue_.hold(ResponseQueue::Held{bytes}); }
  void release_held(ResponseQueue::Held held);
  void end_after_decode_error(const Call& call, const DecodeError& error);
  /// Ends the connection behind what was answered; `reason` completes the line "closed: ...".
  void disconnect(std::string_view reason);

  /// The two requests of SASL (session_login.cpp).
  void begin_sasl(const Call& call, std::string_view mechanism);
  void step_sasl(const Call& call, std::string_view message);

  /// Asks the coordinator of `group`; `finish` gets its reply, or `unavailable` with why there is none to ask.
  template <class Reply, class Request, class Finish>
  void ask_coordinator(const OpenGroup& group, Request request, Reply unavailable, Finish finish) {
    if constexpr (requires { unavailable.error; }) unavailable.error = group.error;
    if (!group.coordinator) return finish(unavailable);
    request.group = group.name;
    // These two wait for other members, whose requests may stand behind them.
    constexpr std::size_t weight = std::is_same_v<Request, JoinGroup> || std::is_same_v<Request, SyncGroup> ? 0 : 1;
    begin_question(weight);
    // Nobody else has the answer, which may be about ten thousand members: it need not be copied.
    auto answered = [this, finish](Reply& reply) mutable {
      end_question(weight);
      finish(std::move(reply));
    };
    ask(this, *group.coordinator, std::move(request), answered,
        [answered, unavailable](const caf::error&) mutable { answered(unavailable); });
  }

  /// The same of a transaction's coordinator; `finish` gets a reply with nothing but its error when there is none.
  template <class Reply, class Request, class Finish>
  void ask_coordinator(const OpenTransaction& transaction, Request request, Finish finish) {
    if (!transaction.coordinator) return finish(Reply{transaction.error});
    request.producer.id = transaction.id;
    ask(
        this, *transaction.coordinator, std::move(request),
        [finish](Reply& reply) mutable { finish(std::move(reply)); },
        [finish](const caf::error&) mutable { finish(Reply{ErrorCode::coordinator_not_available}); });
  }

  /// Of records in one answer; it has one batch all the same.
  std::int64_t most_fetched_bytes();
  /// No request is begun behind a second ShareFetch that is not answered: each may bring megabytes.
  void begin_share_fetch() { ++share_fetches_; }
  void end_share_fetch(std::size_t bytes) {
    --share_fetches_;
    charge_fetched(bytes);
  }
  /// This coordinator on another node is told when the connection ends.
  void note_share_coordinator(ShardId shard) {
    if (std::ranges::count(share_coordinators_, shard) == 0) share_coordinators_.push_back(shard);
  }
  /// Fetches of a connection wait for data one after the other (fetch_work.hpp).
  void enqueue_fetch(std::shared_ptr<FetchWork> fetch);
  void fetch_finished();
  /// As Stream::give_way.
  void give_way(bool gives_way) {
    if (has_stream()) stream().give_way(gives_way);
  }
  /// The fetch that waits for data, or the quiet one, for the memory that clients make us keep: it waits for as long as
  /// its client likes. When memory is short it is answered at once.
  void count_fetch(const FetchWork* fetch);
  /// A fetch that was answered with nothing, and whose reads are all parked still. The next one may go on with it.
  void keep_quiet_fetch(std::shared_ptr<FetchWork> fetch) { quiet_fetch_ = std::move(fetch); }
  std::shared_ptr<FetchWork> take_quiet_fetch() { return std::move(quiet_fetch_); }
  FirstBatches& first_batches() { return first_batches_; }
  /// Partitions that may still hold a parked read of this session.
  ParkedReads& parked() { return parked_; }

 protected:
  behavior_type make_behavior() override;
  void received(ReceiveBuffer& buffer) override;
  void drained() override;
  void closed(CloseReason reason) override;

 private:
  /// While it lives, time counts against the client's `request_percentage`. Without one it does not look at the clock.
  class Timed {
   public:
    explicit Timed(Session& session)
        : session_(session.time_.is_limited && !session.time_.is_running ? &session : nullptr) {
      if (!session_) return;
      session_->time_.is_running = true;
      began_us_ = session_->loop().now_us();
    }
    Timed(const Timed&) = delete;
    ~Timed() {
      if (!session_) return;
      session_->time_.is_running = false;
      session_->time_.unpaid_us += session_->loop().now_us() - began_us_;
    }

   private:
    Session* session_;
    std::int64_t began_us_ = 0;
  };

  template <class Response>
  void encode_and_answer(const Call& call, const Response& response, std::int16_t version) {
    const Timed timed(*this);
    respond_frame(call, encode_response(response, version, call.correlation_id));
  }
  void charge_connection();
  /// Its bytes if it is a Produce, and the time of those before it.
  void charge_request(const Call& call);
  /// How long the client has to pause for it.
  std::int64_t pay_time_us(const SessionQuotas* quotas);
  void charge_fetch(const FetchResponse& response);
  void charge_fetched(std::size_t bytes);
  /// Does not read the socket for as long as the client has drawn too much.
  void mute(std::int64_t pause_us);

  void enter_unnamed();
  /// False, and the connection ends, when the client has to log in before such a request.
  bool admits(ApiKey key);
  bool take_bare_frame(ReceiveBuffer& buffer);
  void answer_sasl(const Call& call, std::string_view message, std::int64_t lifetime_ms);
  void refuse_sasl(const Call& call, ErrorCode error, std::string_view reason);
  void rights_changed();
  /// It has `limits.handshake_timeout` for its next request.
  bool is_outside() const { return first_frame_ || (!access_.is_in() && !access_.is_logging_in()); }

  bool take_frames(ReceiveBuffer& buffer);
  /// On a node without data; false when the connection has ended.
  bool admits_in_cluster(ApiKey key, std::int16_t version);
  /// False, and nothing is read for a moment, when others take the memory that the request needs.
  bool has_room_for(std::string_view frame);
  void start(Bytes frame);
  void answer(const Call& call, std::vector<Bytes> chunks);
  DurationHistogram& durations_of(ApiKey key);
  void end_after_encode_error(const Call& call, const EncodeError& error);
  void end_after_protocol_error(std::string_view reason);
  void flush();
  bool overloaded();
  void put_back_pressure();
  void start_fetch();
  /// What the client makes us keep beside its requests.
  void count_kept();
  void drain();
  void end_if_drained();
  void end_unmade_answer();
  void watch();
  void tick();

  LoopServices& services_;
  Access access_;
  FetchSessions& fetch_sessions_;
  BudgetShare budget_;
  const NamedListener* const advertised_;
  Endpoint endpoint_;
  std::string listener_;  ///< whose addresses its client is told
  std::string peer_, peer_ip_, client_id_, software_name_, software_version_;
  ResponseQueue queue_;
  std::map<std::uint64_t, std::shared_ptr<PartsOfRequest>> parts_;  ///< by the number of their request
  int holds_ = 0;                                                   ///< large requests that are being worked on
  std::size_t routing_delayed_ = 0;                 ///< routers that are busy with what the client produced
  std::deque<std::shared_ptr<FetchWork>> fetches_;  ///< the first one is at work when `fetching_`
  bool fetching_ = false;
  int share_fetches_ = 0;
  std::vector<ShardId> share_coordinators_;
  std::size_t questions_ = 0, unmade_answers_ = 0;
  ParkedReads parked_;
  FirstBatches first_batches_;
  struct SequenceGap {
    std::uint64_t series;
    std::int64_t found_ms;
  };
  std::optional<SequenceGap> gap_;  ///< the first of those that are open
  PutOffBatches put_off_batches_;
  bool registered_ = false;
  bool first_frame_ = true;
  bool is_of_member_ = false;        ///< of a group: it has brought a heartbeat or a commit
  bool has_early_metadata_ = false;  ///< it asks in a version without leader epochs
  bool reading_frames_ = false;      ///< inside `received`: answers are written when it is through
  struct {
    std::unique_ptr<security::SaslExchange> exchange = {};  ///< under way
    std::int64_t ends_ms = INT64_MAX;
    unsigned requests_outside = 0;
    bool is_fixed = false;  ///< it cannot become another user any more
    bool bare_frames = false;
  } login_;
  struct {
    std::int64_t unpaid_us = 0;
    bool is_limited = false, is_running = false;
  } time_;
  std::int64_t muted_until_us_ = 0;
  Timer mute_timer_;
  Timer room_timer_;  ///< runs while the next request waits for memory
  bool paused_ = false, ended_ = false, draining_ = false;
  std::int64_t last_active_ms_ = 0;  ///< last request or answer
  Timer timer_;
  std::int64_t timer_due_ms_ = 0;
  KeptMemory kept_;
  std::size_t fetch_bytes_ = 0;
  std::size_t standing_bytes_ = 0;          ///< of `queue_`, which count as kept and not as on their way
  std::shared_ptr<FetchWork> quiet_fetch_;  ///< the last one, if it was
};

/// For a request whose answer has one error for all of it.
template <class Response>
void refuse(Session& session, const Call& call, ErrorCode error) {
  Response response;
  response.error_code = error;
  session.respond(call, response);
}

/// `advertised`: the listener that was dialled, if it is a further one that has an address of its own.
void spawn_session(Access access, std::unique_ptr<Stream> stream, FetchSessions& fetch_sessions,
                   const NamedListener* advertised);

}  // namespace braid::kafka
