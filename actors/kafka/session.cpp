// Braid, Apache-2.0.
#include "actors/kafka/session.hpp"

#include <algorithm>
#include <limits>

#include "actors/kafka/fetch_work.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/old_news.hpp"
#include "actors/kafka/request_kinds.hpp"
#include "codecs/kafka/frame.hpp"
#include "codecs/kafka/messages/api_versions.hpp"
#include "config/address.hpp"
#include "model/portion.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"
#include "runtime/turn_time.hpp"

namespace braid::kafka {

namespace {

/// One costs its client a dozen bytes, and may have a batch read from the disk ahead of everybody else's reads.
constexpr std::size_t kMostOpenQuestions = 256;
constexpr std::size_t kMostUnmadeAnswers = 8;
/// What the requests of one read may cost at once: about a millisecond. The unit is a look at one of the actor's open
/// requests: for each new one CAF looks at those of the same handler, and some more.
constexpr std::size_t kMostCost = 2'000'000, kCostOfRequest = 10'000, kCostOfAnsweredByte = 30;
constexpr std::int16_t kFirstMetadataWithEpochs = 7;

/// Clients connect anew to what they are told, and hold the certificate against that: so who dialled a name is told it,
/// by a node that is alone.
Endpoint endpoint_for(const KafkaSettings& settings, const Stream& stream, const NamedListener* further) {
  const TlsFacts* const tls = stream.tls();
  const std::string& usual = tls ? settings.advertised_tls : settings.advertised;
  if (const auto advertised = parse_host_port(further ? further->advertised : usual))
    return {advertised->host, advertised->port};
  const Address& dialled = stream.local_address();
  return {tls && !tls->server_name.empty() ? tls->server_name : dialled.ip, dialled.port};
}

/// KIP-511: whoever asks in a version that we do not know is told, in the oldest one, which ones we know.
ApiVersionsResponse unknown_api_versions() {
  ApiVersionsResponse response;
  response.error_code = ErrorCode::unsupported_version;
  const ServedApi* served = find_served(ApiKey::api_versions);
  response.api_keys.push_back({static_cast<std::int16_t>(served->key), served->advertised_from, served->versions.last});
  return response;
}

}  // namespace

Session::Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream,
                 FetchSessions& fetch_sessions, const NamedListener* advertised)
    : ConnectionActor(config, loop, std::move(stream)),
      services_(access.loop_services()),
      access_(std::move(access)),
      fetch_sessions_(fetch_sessions),
      budget_(services_.budget),
      advertised_(advertised),
      put_off_batches_(services_.budget),
      kept_(services_.budget) {}

Session::~Session() = default;

void spawn_session(Access access, std::unique_ptr<Stream> stream, FetchSessions& fetch_sessions,
                   const NamedListener* advertised) {
  Loop& loop = access.loop_services().loop;
  spawn_on<Session>(loop, std::move(access), std::move(stream), fetch_sessions, advertised);
}

Session::behavior_type Session::make_behavior() {
  peer_ = stream().peer().text();
  peer_ip_ = stream().peer().ip;
  endpoint_ = endpoint_for(settings(), stream(), advertised_);
  listener_ = advertised_ ? advertised_->name : stream().tls() ? "kafka_tls" : "kafka";
  services_.sessions.add(id(), {DrainTarget(SessionActor(this)), this, loop().wall_clock().value});
  registered_ = true;
  ++services_.metrics.connections;
  ++services_.metrics.connections_accepted;
  ++services_.metrics.kafka_connections;
  // Past it no pause in reading ends, whatever it was for, and nothing but the stream may tell when that is over.
  const std::uint64_t mark = services_.settings.limits.max_send_buffer_bytes / 2;
  stream().set_marks(mark, mark);
  enter_unnamed();
  last_active_ms_ = loop().now_ms();
  watch();
  charge_connection();
  return {
      [this](const Wake& wake) {
        quiet_fetch_.reset();
        const auto read = parked_.woken(PartitionId{wake.token});
        if (read && fetching_ && fetches_.front()->number() == read->fetch) fetches_.front()->wake(read->source);
      },
      [this](const DrainSession&) { drain(); },
      [this](const RoutingDelayed& told) {
        told.over ? --routing_delayed_ : ++routing_delayed_;
        if (!ended_ && has_stream()) put_back_pressure();
      },
  };
}

void Session::on_exit() {
  ended_ = true;
  if (registered_) {
    --services_.metrics.connections;
    --services_.metrics.kafka_connections;
    services_.sessions.remove(id());
  }
  parked_.forget_all([this](PartitionId partition) { access_.unpark(this, partition); });
  for (const ShardId shard : share_coordinators_) access_.remote_coordinators().end_share_connection(shard, id());
  fetches_.clear();
  parts_.clear();
  quiet_fetch_.reset();
  // It lives on while somebody owes it an answer, and cannot be asked for memory any more. What goes on counting is
  // what its requests take where they wait.
  budget_.set(queue_.bytes() - queue_.standing_bytes());
  queue_ = {};
  standing_bytes_ = 0;
  count_fetch(nullptr);
  if (time_.unpaid_us > 0) pay_time_us(access_.quotas_for(client_id_));
  access_.leave();
  ConnectionActor::on_exit();
}

// -- requests ---------------------------------------------------------------------------------------------------------

void Session::received(ReceiveBuffer& buffer) {
  // Answers that go out at once may make room for the rest of the buffer; nothing else would offer it again.
  bool more = true;
  while (more && !ended_ && !draining_ && !overloaded()) {
    reading_frames_ = true;
    more = take_frames(buffer);
    reading_frames_ = false;
    flush();
  }
  // What is left is offered again only behind a pause, and the reason for one may be newer than the last flush: others
  // have used up the memory, or a fetch has begun to work in slices.
  if (more && !ended_ && !std::exchange(paused_, true)) stream().pause_reading();
}

/// Starts the requests in the buffer, one at least; true when it stopped because there are too many at work.
bool Session::take_frames(ReceiveBuffer& buffer) {
  const auto limit = static_cast<std::int32_t>(
      std::min<std::uint64_t>({settings().max_request_bytes, services_.budget.largest_request_bytes(),
                               std::numeric_limits<std::int32_t>::max()}));
  std::size_t cost = 0;
  const std::uint64_t sent_before = services_.metrics.kafka_bytes_sent;
  while (!ended_) {
    if (login_.bare_frames) return take_bare_frame(buffer);
    const bool is_in = access_.is_in() && !access_.has_run_out();
    const FrameProbe probe = probe_frame(buffer.readable(), is_in ? limit : security::kLoginFrameBytes, first_frame_);
    switch (probe.kind) {
      case FrameProbe::Kind::need_more:
        buffer.want(probe.bytes);
        return false;
      case FrameProbe::Kind::frame:
        if (!has_room_for(buffer.readable().substr(0, probe.bytes))) return false;
        start(buffer.take(probe.bytes).slice(frame_prefix_bytes));
        cost += kCostOfRequest + multiplexed_responses_.size();
        if (cost + kCostOfAnsweredByte * (services_.metrics.kafka_bytes_sent - sent_before) > kMostCost) {
          hold_requests();
          loop().post(guard([this] {
            // Not by `release_requests`: no limit was met, so there is no room to wait for.
            --holds_;
            if (ended_ || !has_stream() || draining_ || overloaded()) return;
            if (std::exchange(paused_, false)) stream().resume_reading();
          }));
        }
        if (overloaded()) return true;
        break;
      case FrameProbe::Kind::other_protocol:
        end_after_protocol_error(
            fmt::format("this is the Kafka port; the client speaks {}", to_string(probe.protocol)));
        break;
      case FrameProbe::Kind::too_large:
        if (!is_in) {
          end_after_protocol_error(fmt::format("a request of {} bytes before authentication", probe.bytes));
          break;
        }
        end_after_protocol_error(
            fmt::format("a request of {} bytes; kafka.max_request_bytes and limits.memory_budget_bytes allow {}",
                        probe.bytes, limit));
        break;
      case FrameProbe::Kind::invalid:
        end_after_protocol_error("not a Kafka request: its length is below the minimum");
        break;
    }
  }
  return false;
}

/// A few hundred kilobytes may take a hundred times as much: when many come at once, they begin one after the other.
/// What ended connections have counts too: a session gives its share back, and its place behind the gate, only when
/// nobody owes it an answer. So the gate bounds what small requests add past the budget, if they stay small at work.
bool Session::has_room_for(std::string_view frame) {
  constexpr std::size_t large_bytes = 1u << 20;
  const auto key = static_cast<ApiKey>(
      load_big<std::uint16_t>(reinterpret_cast<const std::uint8_t*>(frame.data()) + frame_prefix_bytes));
  const std::size_t bytes = working_bytes(key, frame.size());
  // Whether a Produce is one payload or many tiny batches is not known yet.
  const std::size_t may_take = keeps_client_in(key) ? frame.size() : frame.size() * kPerByteOfArrays;
  const MemoryBudget& budget = services_.budget;
  // The parts of the budget add up to more than the whole. What goes past that waits as the largest would: for all
  // others.
  const auto may_begin = [this, &budget, bytes, may_take] {
    const std::uint64_t asked = budget.used_bytes() + bytes > budget.limit_bytes() ? budget.limit_bytes() : bytes;
    return draining_ || (bytes <= large_bytes ? !budget.holds_back(may_take) : budget.has_room_for(asked));
  };
  if (may_begin()) return true;
  room_timer_ = when(may_begin, [this] {
    if (!ended_ && has_stream()) put_back_pressure();
  });
  return false;
}

Endpoint Session::endpoint() const {
  return endpoint_of(node_id());
}

/// Among others a node names itself as they do, whatever was dialled: told another address for a broker, librdkafka
/// ends its connection, and sends again what was under way.
Endpoint Session::endpoint_of(std::int32_t node) const {
  const auto of_this_listener = [this](const cluster::KafkaEndpoints& announced) {
    const auto there = parse_host_port(announced.of(listener_));
    return there ? Endpoint{there->host, there->port} : Endpoint{};
  };
  const auto status = access_.member_status();
  if (!status) return endpoint_;
  const auto known = std::ranges::find(status->brokers, NodeId{node}, &cluster::KafkaEndpoints::node);
  const Endpoint noted = known == status->brokers.end() ? Endpoint{} : of_this_listener(*known);
  const bool is_shared = !noted.host.empty() && status->brokers.size() > 1;
  return node == services_.settings.node_id && !is_shared ? endpoint_ : noted;
}

bool Session::has_gap_lasted(const NumberedBatch& behind) {
  constexpr std::int64_t lasts_after_ms = 1000, forgotten_after_ms = 60'000;
  const std::int64_t now_ms = loop().now_ms();
  if (!gap_ || now_ms - gap_->found_ms > forgotten_after_ms) gap_ = SequenceGap{behind.series, now_ms};
  return now_ms - gap_->found_ms >= lasts_after_ms;
}

/// A node that is cut off from its cluster closes the connection. That makes a client ask other nodes, which may know
/// more.
bool Session::admits_in_cluster(ApiKey key, std::int16_t version) {
  const auto status = access_.member_status();
  if (needs_any_coordinator(*this, key, version) && !endpoint().host.empty()) {
    draining_ |= status->cannot_start || status->lacks_majority;
    return true;
  }
  if (status->cannot_start) {
    disconnect("this node must restart, but cannot yet");
    return false;
  }
  const bool asks_who_leads = key == ApiKey::find_coordinator || (key == ApiKey::metadata && !takes_old_news());
  const bool needs_leader = is_for_leader(key) || key == ApiKey::share_fetch || key == ApiKey::share_acknowledge;
  if ((asks_who_leads || needs_leader) && knows_no_leader(*status)) {
    disconnect("this node has no quorum, and does not know the leaders");
    return false;
  }
  // Its ports are closed, and with one connection left kafkajs would take it for alive and wait for the other.
  if (status->lacks_majority) draining_ = true;
  return true;
}

void Session::start(Bytes frame) {
  const std::size_t bytes = frame.size();
  auto request = read_request(std::move(frame));
  if (!request)
    return end_after_protocol_error("not a Kafka request: its header cannot be read, " + to_string(request.error()));
  const RequestHeader& header = request->header;
  Call call{header.api_key(), header.request_api_version, header.correlation_id, 0, bytes, turn_began_us};
  const ServedApi* served = find_served(call.key);
  if (!served)
    return end_after_protocol_error(
        fmt::format("request {} ({}) is not supported", header.request_api_key, to_string(call.key)));
  if (call.key == ApiKey::metadata) has_early_metadata_ = call.version < kFirstMetadataWithEpochs;
  if (!admits(call.key) || (services_.is_in_cluster && !admits_in_cluster(call.key, call.version))) return;
  is_of_member_ |= call.key == ApiKey::heartbeat || call.key == ApiKey::offset_commit;
  last_active_ms_ = loop().now_ms();
  ++services_.metrics.kafka_requests;
  services_.metrics.kafka_bytes_received += bytes + frame_prefix_bytes;
  if (request->support != Request::Support::supported || !served->versions.contains(call.version)) {
    if (call.key != ApiKey::api_versions)
      return end_after_protocol_error(fmt::format("{} version {} is not supported", to_string(call.key), call.version));
    call.number = queue_.open(bytes);
    first_frame_ = false;
    return respond(call, unknown_api_versions(), 0);
  }
  const std::string_view client_id = header.client_id ? header.client_id->view() : std::string_view();
  if (client_id != client_id_) {
    client_id_ = client_id;
    count_kept();
  }
  call.number = queue_.open(working_bytes(call.key, bytes), request->body);
  if (call.key == ApiKey::fetch) {
    if (!fetches_.empty()) queue_.set_standing(call.number);
    // While it stands or waits its block does not count.
    if (request->body.pinned() > ReceiveBuffer::kMinBlockBytes) request->body = request->body.compact();
  }
  // Before these it may yet say who it is.
  if (services_.hooks && call.key != ApiKey::api_versions && call.key != ApiKey::sasl_handshake &&
      call.key != ApiKey::sasl_authenticate)
    access_.announce(client_id_);
  // Before its answer: what stands behind it in the same read waits too.
  charge_request(call);
  const Timed timed(*this);
  if (const auto started = served->handler(*this, call, std::move(request->body)); !started)
    return end_after_decode_error(call, started.error());
  first_frame_ = false;
}

DurationHistogram& Session::durations_of(ApiKey key) {
  LoopMetrics& metrics = services_.metrics;
  return key == ApiKey::produce ? metrics.kafka_produce
         : key == ApiKey::fetch ? metrics.kafka_fetch
                                : metrics.kafka_other;
}

void Session::answer(const Call& call, std::vector<Bytes> chunks) {
  last_active_ms_ = loop().now_ms();
  durations_of(call.key).add_us(turn_began_us - call.began_us);
  for (const Bytes& chunk : chunks) services_.metrics.kafka_bytes_sent += chunk.size();
  queue_.answer(call.number, std::move(chunks));
  if (!reading_frames_) flush();
}

void Session::flush() {
  if (ended_ || !has_stream()) return;
  queue_.flush([this](std::vector<Bytes> chunks) { stream().write(std::move(chunks)); });
  put_back_pressure();
  end_if_drained();
}

void Session::set_deadline(const Call& call, std::int64_t after_ms, std::function<void()> expired) {
  queue_.set_deadline(call.number, loop().now_ms() + after_ms, std::move(expired));
  watch();
}

void Session::release_held(ResponseQueue::Held held) {
  queue_.release(held);
  if (!reading_frames_ && !ended_ && has_stream()) put_back_pressure();
}

void Session::release_requests() {
  --holds_;
  if (!reading_frames_ && !ended_ && has_stream()) put_back_pressure();
}

void Session::end_question(std::size_t weight) {
  const bool were_too_many = std::exchange(questions_, questions_ - weight) > kMostOpenQuestions;
  if (were_too_many && questions_ <= kMostOpenQuestions && !reading_frames_ && !ended_ && has_stream())
    put_back_pressure();
}

void Session::end_unmade_answer() {
  if (unmade_answers_-- == kMostUnmadeAnswers && !reading_frames_ && !ended_ && has_stream()) put_back_pressure();
}

// -- limits -----------------------------------------------------------------------------------------------------------

bool Session::overloaded() {
  const LimitSettings& limits = services_.settings.limits;
  budget_.set(queue_.bytes() - std::min(standing_bytes_, queue_.standing_bytes()));
  return holds_ > 0 || questions_ > kMostOpenQuestions || unmade_answers_ >= kMostUnmadeAnswers || share_fetches_ > 1 ||
         routing_delayed_ != 0 || muted_for_ms() > 0 || room_timer_.running() ||
         queue_.bytes() > limits.max_inflight_bytes || budget_.should_wait() ||
         stream().unsent_bytes() > limits.max_send_buffer_bytes;
}

/// What was received and not started stays in the stream's buffer; it is offered again when reading goes on.
void Session::put_back_pressure() {
  const LimitSettings& limits = services_.settings.limits;
  if (std::exchange(standing_bytes_, queue_.standing_bytes()) != queue_.standing_bytes()) count_kept();
  bool pause = overloaded() || draining_;
  // Not before there is some room, so that a socket is not stopped and started for every request.
  if (paused_ && !pause)
    pause =
        queue_.bytes() > limits.max_inflight_bytes / 2 || stream().unsent_bytes() > limits.max_send_buffer_bytes / 2;
  if (pause == paused_) return;
  paused_ = pause;
  if (pause)
    stream().pause_reading();
  else
    stream().resume_reading();
}

void Session::drained() {
  start_fetch();
  flush();
}

// -- time -------------------------------------------------------------------------------------------------------------

void Session::watch() {
  const LimitSettings& limits = services_.settings.limits;
  std::int64_t due_ms = queue_.next_deadline_ms();
  if (queue_.empty() || is_outside())
    due_ms = std::min(due_ms, last_active_ms_ + (is_outside() ? limits.handshake_timeout_ms : limits.idle_timeout_ms));
  else
    due_ms = std::min(due_ms, loop().now_ms() + limits.idle_timeout_ms);
  if (timer_ && timer_due_ms_ <= due_ms) return;
  timer_due_ms_ = due_ms;
  timer_ = after(std::max<std::int64_t>(due_ms - loop().now_ms(), 1), [this] { tick(); });
}

void Session::tick() {
  constexpr int expired_at_once = 200;  // the others are due at the next tick
  const std::int64_t now_ms = loop().now_ms();
  for (int left = portion(expired_at_once); left > 0 && queue_.next_deadline_ms() <= now_ms; --left)
    queue_.take_expired(now_ms)();
  if (ended_) return;
  if (catching_up_ms(loop()) > 0) last_active_ms_ = now_ms;  // who is not listened to is not silent
  const LimitSettings& limits = services_.settings.limits;
  if (is_outside() && now_ms - last_active_ms_ >= limits.handshake_timeout_ms)
    return disconnect("no request within limits.handshake_timeout");
  if (!first_frame_ && queue_.empty() && now_ms - last_active_ms_ >= limits.idle_timeout_ms)
    return disconnect("no request within limits.idle_timeout");
  watch();
}

// -- end --------------------------------------------------------------------------------------------------------------

void Session::disconnect(std::string_view reason) {
  if (ended_) return;
  ended_ = true;
  BRAID_LOG_LIMITED(info, "kafka", {{"peer", peer_}, {"client", client_id_}}, "closed: {}", reason);
  // What was answered in order goes out first; what came behind the mistake has no answer.
  if (has_stream()) queue_.flush([this](std::vector<Bytes> chunks) { stream().write(std::move(chunks)); });
  quit();
}

void Session::end_after_protocol_error(std::string_view reason) {
  ++services_.metrics.protocol_errors;
  disconnect(reason);
}

void Session::end_after_decode_error(const Call& call, const DecodeError& error) {
  end_after_protocol_error(
      fmt::format("{} version {} cannot be read: {}", to_string(call.key), call.version, to_string(error)));
}

void Session::end_after_encode_error(const Call& call, const EncodeError& error) {
  log::error("kafka", {{"peer", peer_}}, "an answer to {} version {} cannot be written: {}", to_string(call.key),
             call.version, to_string(error));
  disconnect("the response to its request cannot be encoded");
}

void Session::closed(CloseReason reason) {
  log::debug("kafka", {{"peer", peer_}}, "ended: {}", reason.text());
  ended_ = true;
  quit();
}

void Session::drain() {
  if (ended_ || draining_) return;
  draining_ = true;
  if (fetching_) fetches_.front()->hurry();
  flush();
}

void Session::end_if_drained() {
  if (!draining_ || ended_ || !queue_.only_patient()) return;
  ended_ = true;
  quit();
}

}  // namespace braid::kafka
