// Braid, Apache-2.0.
#include "actors/links/retained_receiver.hpp"

#include <algorithm>

#include "actors/access/hooked_forms.hpp"
#include "actors/links/batches.hpp"
#include "actors/links/retained_offers.hpp"
#include "actors/routing/mapping.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::links {
namespace {

constexpr std::uint32_t kOwnOfPage = 1000;
constexpr std::int64_t kListAgainMs = 500;
/// The publisher of live messages counts its tokens from 1.
constexpr std::uint64_t kFirstRetainedToken = std::uint64_t{1} << 62;

}  // namespace

RetainedReceiver::RetainedReceiver(Connection& connection)
    : connection_(connection),
      access_(connection.caller().deputy(), connection.services),
      client_(connection.caller()),
      gate_(make_gate(connection, connection.services, Gate::Way::in)),
      source_(stable_hash(connection.terms().scope)),
      peer_(stable_hash(connection.terms().peer_cluster_id)),
      last_token_(kFirstRetainedToken) {
  access_.connect("$link/" + connection.terms().name);
}

void RetainedReceiver::tick() {
  const bool may_be_allowed = denied_under_ && denied_under_ != connection_.topics().version();
  if (!std::exchange(has_missed_, false) && !may_be_allowed) return;
  denied_under_.reset();
  connection_.send_frame(RetainedAgain{});
}

bool RetainedReceiver::take(const Frame& frame) {
  if (const auto* sums = std::get_if<RetainedSums>(&frame))
    waiting_.emplace_back(RetainedSums{sums->sums.compact()});
  else if (const auto* batch = std::get_if<RetainedBatch>(&frame))
    waiting_.emplace_back(RetainedBatch{batch->target, batch->records.compact()});
  else if (const auto* withdrawn = std::get_if<RetainedWithdrawn>(&frame))
    waiting_.emplace_back(RetainedWithdrawn{withdrawn->offers.compact()});
  else
    return false;
  if (waiting_.size() > kMaxRetainedFrames + 1)
    connection_.end("protocol error: too many frames of retained messages are unanswered");
  else if (waiting_.size() == 1)
    begin_next();
  return true;
}

void RetainedReceiver::begin_next() {
  if (const auto* batch = std::get_if<RetainedBatch>(&waiting_.front())) return open_batch(*batch);
  if (const auto* withdrawn = std::get_if<RetainedWithdrawn>(&waiting_.front())) {
    offers_ = unpack_numbers(withdrawn->offers);
    std::ranges::sort(offers_);
  }
  list_own({});
}

void RetainedReceiver::finish() {
  if (!std::holds_alternative<RetainedSums>(waiting_.front())) connection_.send_frame(RetainedAck{});
  offers_ = {};
  waiting_.pop_front();
  if (!waiting_.empty()) begin_next();
}

// -- what this side has -----------------------------------------------------------------------------------------------

void RetainedReceiver::list_own(const Bytes& position) {
  ask(
      &connection_, connection_.services.retained,
      FindRetained{.filter = {}, .position = position, .limit = kOwnOfPage, .source = source_},
      [this](const RetainedFound& found) { take_own(found); },
      [this, position](const caf::error&) {
        retry_ = connection_.after(kListAgainMs, [this, position] { list_own(position); });
      });
}

void RetainedReceiver::take_own(const RetainedFound& found) {
  const bool is_for_sums = std::holds_alternative<RetainedSums>(waiting_.front());
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    LinkMark mark = LinkMark::decode(found.marks.at(i)).value_or(LinkMark());
    if (is_for_sums) offers_.push_back(mark.offer);
    if (is_for_sums || !std::ranges::binary_search(offers_, mark.offer)) continue;
    const Bytes& whole = found.messages[i]->topic;
    mark.is_withdrawal = true;
    if (allowed(mqtt_name_within(access_.tenant(), whole.view()).value_or("")))
      add({whole, {}, {}, {}, connection_.loop().wall_clock()}, mark);
  }
  store([this, is_for_sums, more = found.more, position = found.position] {
    more ? list_own(position) : is_for_sums ? answer_sums() : finish();
  });
}

void RetainedReceiver::answer_sums() {
  const std::vector<std::uint64_t> theirs = unpack_numbers(std::get<RetainedSums>(waiting_.front()).sums);
  if (theirs.empty() || theirs.size() > kMaxOfferBuckets) return connection_.end("protocol error: invalid sums");
  const std::vector<std::uint64_t> own = bucket_sums(offers_, theirs.size());
  std::string differing;
  for (std::size_t i = 0; i < own.size(); ++i) differing.push_back(own[i] == theirs[i] ? 0 : 1);
  std::erase_if(offers_, [&differing](std::uint64_t offer) { return differing[offer % differing.size()] == 0; });
  std::span<const std::uint64_t> rest = offers_;
  for (; rest.size() > kOffersOfFrame; rest = rest.subspan(kOffersOfFrame))
    connection_.send_frame(RetainedHeld{pack_numbers(rest.first(kOffersOfFrame))});
  connection_.send_frame(RetainedHeld{pack_numbers(rest), Bytes::copy(differing)});
  finish();
}

// -- what the sender has ----------------------------------------------------------------------------------------------

void RetainedReceiver::open_batch(const RetainedBatch& frame) {
  const Terms& terms = connection_.terms();
  const auto arrived = add_origin(frame.records, {{}, terms.site, 4 * kMaxPlainBytes});
  if (!arrived || arrived->plain.empty() ||
      (!frame.target.empty() && terms.accepted &&
       std::ranges::count(*terms.accepted, frame.target, &Flow::target) == 0))
    return connection_.end("protocol error: a batch of retained messages is malformed, or is not for this link");
  // A time decides against other sources, so the sender must not be able to give one that always wins.
  constexpr std::int64_t kFutureMs = 1000;
  const std::int64_t ahead_ms = connection_.peer_ahead_ms().value_or(0);
  const std::int64_t latest_ms = connection_.loop().wall_clock().value + kFutureMs;
  at_gate_ = 1;
  auto walker = BatchWalker::open(arrived->plain, arrived->plain.size());
  for (RecordView record; walker && walker->next(record);) {
    std::optional<LinkMark> mark = LinkMark::decode(LinkMark::find_in(record.headers));
    const auto name = mark && record.key ? name_here(frame.target, *record.key) : std::nullopt;
    const auto whole = name ? allowed(*name) : std::nullopt;
    if (!whole) continue;
    mark->source = source_;
    mark->is_withdrawal = false;
    mark->via.push_back(peer_);
    if (!LinkMark::decode(mark->encode())) continue;
    record.timestamp = Timestamp(std::clamp(record.timestamp.value, ahead_ms, latest_ms + ahead_ms) - ahead_ms);
    judge(*name, mqtt::to_publication(Bytes::copy(*whole), *walker, record, mark->qos, 0), *mark);
  }
  count_judged();
}

std::optional<std::string> RetainedReceiver::name_here(const std::string& target, std::string_view name) const {
  const Services& services = connection_.services;
  const auto matches = [name](const std::string& pattern) { return mqtt::matches(pattern, name); };
  if (name.starts_with('$') || !is_routable_name(name, services.settings.mqtt_protocol)) return std::nullopt;
  if (target.empty())
    return std::ranges::any_of(connection_.terms().live, matches) ? std::optional(std::string(name)) : std::nullopt;
  // It gets the name that a record with this key would get. The sender's name may have a prefix that the key lacks.
  const std::string topic = whole_name(access_.tenant(), target);
  const std::string_view level = mqtt::first_level(name);
  for (const std::string_view key : {name, name.substr(level.find('.') + 1)})
    for (const std::string& each : {std::string(key), whole_mqtt_name(access_.tenant(), key)})
      if (services.routes.naming_of(each, topic) != Naming::by_topic)
        return mqtt_name_within(access_.tenant(), services.routes.name_of(each, topic));
  // Within a tenant, a target with a prefix has two parts before the sender's name.
  const std::string renamed = target + std::string(name.substr(level.size()));
  const bool is_stored_there = services.routes.home_of(whole_mqtt_name(access_.tenant(), renamed)) == topic;
  const bool differs_by_prefix = target.ends_with(level) || level.ends_with(target);
  return is_stored_there && differs_by_prefix ? std::optional(renamed) : std::nullopt;
}

std::optional<std::string> RetainedReceiver::allowed(std::string_view name) {
  if (!name.empty() && access_.allow_publish(name)) return std::string(name);
  denied_under_ = connection_.topics().version();
  return std::nullopt;
}

void RetainedReceiver::judge(const std::string& name, const std::shared_ptr<const Publication>& message,
                             const LinkMark& mark) {
  if (message->payload.empty()) return add(*message, mark);
  if (access_.check_disk() || connection_.services.disk_space->low()) return void(has_missed_ = true);
  if (!connection_.services.store_hooks) return add(*message, mark);
  auto parts = hooked_mqtt(name, message->payload.view(), message->properties.view(), message->qos, true);
  parts.is_repeated = true;
  HookedMessage shown(client_, parts);
  ++at_gate_;
  gate_->pass(shown, [this, message, mark](const HookedMessage& judged) {
    if (judged.fate() == Fate::passed && !judged.is_routed()) add(*revised(message, judged), mark);
    count_judged();
  });
}

void RetainedReceiver::count_judged() {
  if (--at_gate_ != 0) return;
  const auto store_and_finish = [this](const ext::Status& status) {
    has_missed_ |= !status;
    store([this] { finish(); });
  };
  const std::shared_ptr<HeldAnswer> held = gate_->take_holds();
  held ? held->then(store_and_finish) : store_and_finish({});
}

void RetainedReceiver::add(const Publication& message, const LinkMark& mark) {
  if (mqtt::RecordEncoder().add(builder_, message.topic.view(), message, {header::link_mark, mark.encode()}))
    flags_.push_back(static_cast<char>(mark.qos | PublishFlags::retain));
}

void RetainedReceiver::store(std::function<void()> then) {
  if (builder_.empty()) return then();
  when_stored_ = std::move(then);
  const Retain request{
      {nullptr, builder_.finish(), Bytes::copy(std::exchange(flags_, {})), source_, connection_.source()},
      {++last_token_, &connection_, access_.owner()},
      true};
  const auto failed = [this, token = last_token_](const caf::error&) { note_stored({token, Errc::unknown_outcome}); };
  if (connection_.services.routes_across_nodes())
    return ask(
        &connection_, connection_.services.origin, request, [](const PublishRouted&) {}, failed);
  ask(
      &connection_, connection_.services.retained, request, [](const Retained&) {}, failed);
}

bool RetainedReceiver::note_stored(const MessagesStored& message) {
  if (message.token < kFirstRetainedToken) return false;
  if (message.token != last_token_ || !when_stored_) return true;
  // The store has logged and counted what is beyond its limits, and that would be refused again.
  has_missed_ |=
      message.error != Errc::none && message.error != Errc::batch_too_large && message.error != Errc::overloaded;
  std::exchange(when_stored_, nullptr)();
  return true;
}

}  // namespace braid::links
