// Braid, Apache-2.0.
#include "actors/links/retained_sender.hpp"

#include <algorithm>
#include <iterator>

#include "actors/access/hooked_forms.hpp"
#include "actors/links/record_sender.hpp"
#include "actors/links/retained_offers.hpp"
#include "actors/routing/mapping.hpp"
#include "codecs/mqtt/topic.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

constexpr std::uint32_t kRetainedOfPage = 200;
constexpr std::size_t kOffersOfBucket = 16, kMaxHeldOffers = 4 << 20;
/// A topic's retained messages change together with its records, so without those it looks seldom. In a cluster the
/// store may get a message just after its topic.
constexpr std::int64_t kPollIdleMs = 3000, kPollLiveMs = 250, kPollSoonMs = 50, kPollSoonForMs = 300;
constexpr std::int64_t kHoldRecordsMs = 100;

}  // namespace

RetainedSender::RetainedSender(Connection& connection)
    : connection_(connection),
      access_(connection.caller().deputy(), connection.services),
      client_(connection.caller()),
      gate_(make_gate(connection, connection.services, Gate::Way::out)),
      peer_(stable_hash(connection.terms().peer_cluster_id)),
      memory_(connection.services.budget) {
  access_.connect("$link/" + connection.terms().name);
}

void RetainedSender::tick() {
  if (!access_.is_unlimited() && rights_version_ != access_.rights_version()) must_compare_ = true;
  step();
}

bool RetainedSender::take(const Frame& frame) {
  if (const auto* held = std::get_if<RetainedHeld>(&frame); held && phase_ == Phase::comparing)
    take_held(*held);
  else if (std::holds_alternative<RetainedAck>(frame) && unanswered_ != 0)
    --unanswered_;
  else if (std::holds_alternative<RetainedAgain>(frame))
    must_compare_ = true;
  else
    return false;
  step();
  return true;
}

void RetainedSender::when_current(std::function<void()> then) {
  const std::int64_t now_ms = connection_.loop().now_ms();
  poll_at_ms_ = now_ms;
  polled_soon_until_ms_ = now_ms + kPollSoonForMs;
  if (phase_ != Phase::following || !ready_.empty()) return then();
  waiting_.push_back(std::move(then));
  if (!patience_.running()) patience_ = connection_.after(kHoldRecordsMs, [this] { release(waiting_.size()); });
  step();
}

void RetainedSender::release(std::size_t count) {
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(count);
  const std::vector released(waiting_.begin(), end);
  waiting_.erase(waiting_.begin(), end);
  covered_ = 0;
  if (waiting_.empty()) patience_.cancel();
  for (const std::function<void()>& each : released) each();
}

/// It is called after each event, and does the next thing that is possible.
void RetainedSender::step() {
  const std::int64_t now_ms = connection_.loop().now_ms();
  const auto step_after = [this](std::int64_t delay_ms) { pause_ = connection_.after(delay_ms, [this] { step(); }); };
  if (is_asking_ || at_gate_ != 0 || phase_ == Phase::comparing) return;
  while (!ready_.empty() || (phase_ == Phase::following && !held_.empty())) {
    if (unanswered_ == kMaxRetainedFrames || connection_.topics().is_over_quota(Direction::consume)) return;
    // With a rate limit it goes just before the records, which would otherwise always be first.
    if (const std::int64_t delay_ms = connection_.record_sender().window().delay_ms(now_ms); delay_ms > 1)
      return step_after(delay_ms - 1);
    send_ready();
  }
  if (phase_ == Phase::summing || phase_ == Phase::offering) return scan();
  if (must_compare_ && now_ms >= compare_at_ms_) {
    must_compare_ = false;
    compare_at_ms_ = now_ms + backoff_.failed(now_ms, connection_.loop().random());
    rights_version_ = access_.rights_version();
    ask_store({.filter = {}, .position = {}, .changed_since = RetainedCursor()}, &RetainedSender::begin_comparison);
    return release(waiting_.size());
  }
  if (phase_ != Phase::following) return;
  const std::size_t served = covered_;
  if (now_ms >= poll_at_ms_) {
    poll_at_ms_ = now_ms + (now_ms < polled_soon_until_ms_     ? kPollSoonMs
                            : connection_.terms().live.empty() ? kPollIdleMs
                                                               : kPollLiveMs);
    ask_store({.filter = {}, .position = {}, .limit = kRetainedOfPage, .names = filters(), .changed_since = cursor_},
              &RetainedSender::take_changes);
  } else {
    step_after(poll_at_ms_ - now_ms);
  }
  const std::size_t asked_for = is_asking_ ? waiting_.size() - served : 0;
  release(served);
  covered_ = std::min(asked_for, waiting_.size());
}

void RetainedSender::ask_store(FindRetained request, void (RetainedSender::*take_found)(const RetainedFound&)) {
  is_asking_ = true;
  request.wants_marks = true;
  ask(
      &connection_, connection_.services.retained, std::move(request),
      [this, take_found](const RetainedFound& found) {
        (this->*take_found)(found);
        is_asking_ = false;
        step();
      },
      [this](const caf::error&) {
        is_asking_ = false;
        rest();
      });
}

void RetainedSender::rest() {
  phase_ = Phase::resting;
  must_compare_ = true;
  offers_ = held_ = {};
  memory_.set(0);
}

std::vector<Bytes> RetainedSender::filters() const {
  std::vector<Bytes> all;
  for (const Flow& flow : connection_.terms().sent) {
    const std::string topic = whole_name(access_.tenant(), flow.source);
    all.push_back(Bytes::copy(topic + "/#"));
    for (const std::string_view routed : connection_.services.routes.filters_of(topic))
      all.push_back(Bytes::copy(routed));
  }
  for (const std::string& pattern : connection_.terms().live) all.push_back(access_.whole_filter(pattern));
  return all;
}

std::optional<RetainedSender::Item> RetainedSender::item_of(const std::shared_ptr<const Publication>& message,
                                                            std::string_view mark) {
  const Terms& terms = connection_.terms();
  std::string_view whole = message->topic.view();
  const std::optional<LinkMark> earlier = LinkMark::decode(mark);
  Item item{{}, mqtt_name_within(access_.tenant(), whole).value_or(""), message, earlier.value_or(LinkMark())};
  if (item.name.empty() || item.name.starts_with('$') || std::ranges::count(item.mark.via, peer_) != 0)
    return std::nullopt;
  if (const TopicRef topic = connection_.services.routes.topic_for(whole, connection_.services.directory)) {
    const auto flow =
        std::ranges::find(terms.sent, name_within(access_.tenant(), topic->name).value_or(""), &Flow::source);
    if (flow == terms.sent.end() || !connection_.topics()
                                         .grant(Verb::replay, flow->source)
                                         .allows({.key = item.name, .value = {}, .header_bytes = {}}))
      return std::nullopt;
    item.target = flow->target;
  } else if (std::ranges::none_of(terms.live, [&](const std::string& it) { return mqtt::matches(it, item.name); }) ||
             !access_.receive(whole)) {
    return std::nullopt;
  }
  if (!earlier) {
    item.mark.version = static_cast<std::uint64_t>(message->published.value);
    for (const Bytes* part : {&message->topic, &message->payload, &message->properties})
      item.mark.version = stable_hash(part->view(), item.mark.version);
  }
  item.mark = {0, item.mark.version, stable_hash(item.target, item.mark.version), message->qos, false, item.mark.via};
  return item;
}

// -- the comparison ---------------------------------------------------------------------------------------------------

void RetainedSender::begin_comparison(const RetainedFound& found) {
  phase_ = Phase::summing;
  cursor_ = found.cursor;
  unscanned_ = filters();
  position_ = {};
  offers_ = held_ = {};
}

void RetainedSender::scan() {
  if (unscanned_.empty()) return finish_scan();
  ask_store({unscanned_.back(), position_, kRetainedOfPage}, &RetainedSender::take_page);
}

void RetainedSender::take_page(const RetainedFound& found) {
  position_ = found.more ? found.position : Bytes();
  if (!found.more) unscanned_.pop_back();
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    std::optional<Item> item = item_of(found.messages[i], found.marks.at(i));
    if (item && phase_ == Phase::summing) offers_.push_back(item->mark.offer);
    if (item && phase_ == Phase::offering && std::ranges::binary_search(offers_, item->mark.offer))
      pass_hooks(std::move(*item));
  }
  memory_.set(sizeof(std::uint64_t) * (offers_.capacity() + held_.capacity()));
}

void RetainedSender::finish_scan() {
  if (phase_ == Phase::offering) {
    phase_ = Phase::following;
    offers_ = {};
    poll_at_ms_ = 0;
    return step();
  }
  // Filters may overlap.
  std::ranges::sort(offers_);
  offers_.erase(std::unique(offers_.begin(), offers_.end()), offers_.end());
  phase_ = Phase::comparing;
  buckets_ = std::clamp<std::size_t>(offers_.size() / kOffersOfBucket, 1, kMaxOfferBuckets);
  connection_.send_frame(RetainedSums{pack_numbers(bucket_sums(offers_, buckets_))});
}

void RetainedSender::take_held(const RetainedHeld& frame) {
  // What is left out here is sent again.
  if (held_.size() < kMaxHeldOffers) std::ranges::copy(unpack_numbers(frame.offers), std::back_inserter(held_));
  memory_.set(sizeof(std::uint64_t) * (offers_.capacity() + held_.capacity()));
  if (frame.differing.empty()) return;
  if (frame.differing.size() != buckets_) return connection_.end("protocol error: an answer has other buckets");
  std::erase_if(offers_, [&](std::uint64_t offer) { return frame.differing[offer % buckets_] == 0; });
  std::ranges::sort(held_);
  std::vector<std::uint64_t> missing, withdrawn;
  std::ranges::set_difference(offers_, held_, std::back_inserter(missing));
  std::ranges::set_difference(held_, offers_, std::back_inserter(withdrawn));
  offers_ = std::move(missing);
  held_ = std::move(withdrawn);
  phase_ = Phase::offering;
  if (!offers_.empty()) unscanned_ = filters();
}

// -- sending ----------------------------------------------------------------------------------------------------------

void RetainedSender::take_changes(const RetainedFound& found) {
  if (found.has_gap) return rest();
  cursor_ = found.cursor;
  if (found.more) poll_at_ms_ = 0;
  for (std::size_t i = 0; i < found.messages.size(); ++i)
    if (std::optional<Item> item = item_of(found.messages[i], found.marks.at(i))) pass_hooks(std::move(*item));
}

void RetainedSender::pass_hooks(Item item) {
  const Publication& message = *item.message;
  if (message.payload.size() + message.properties.size() > kMaxPlainBytes) {
    BRAID_LOG_LIMITED(warning, "link", {{"link", connection_.terms().name}, {"topic", item.name}},
                      "a retained message of over {} bytes is not retained at the other side", kMaxPlainBytes);
    // The other side must not keep an older one.
    item.message = std::make_shared<Publication>(Publication{message.topic, {}, {}, {}, message.published});
  }
  if (!connection_.services.delivery_hooks || item.message->payload.empty()) {
    // It must not overtake a message of its name that waits at the gate, but a page has each name once.
    return ready_.push_back(std::move(item));
  }
  ++at_gate_;
  HookedMessage shown(client_, hooked_mqtt(Delivery{item.message, item.message->qos, true, {}}, item.name));
  gate_->pass(shown, [this, item](const HookedMessage& judged) {
    --at_gate_;
    must_compare_ |= judged.fate() == Fate::kept;
    if (judged.fate() == Fate::passed)
      ready_.push_back({item.target, item.name, revised(item.message, judged), item.mark});
    step();
  });
}

void RetainedSender::send_ready() {
  if (ready_.empty()) {
    const std::size_t count = std::min(held_.size(), kOffersOfFrame);
    send(RetainedWithdrawn{pack_numbers(std::span(held_).last(count))});
    held_.resize(held_.size() - count);
    held_.shrink_to_fit();
    return memory_.set(sizeof(std::uint64_t) * held_.capacity());
  }
  const std::string target = ready_.front().target;
  const std::size_t max_bytes =
      std::min(connection_.record_sender().window().frame_bytes(connection_.loop().now_ms()) * 4, kMaxPlainBytes / 8);
  BatchBuilder builder;
  mqtt::RecordEncoder encoder;
  for (; !ready_.empty() && ready_.front().target == target && (builder.empty() || builder.bytes() < max_bytes);
       ready_.pop_front()) {
    const Item& item = ready_.front();
    encoder.add(builder, item.name, *item.message, {header::link_mark, item.mark.encode()});
  }
  if (!builder.empty()) send(RetainedBatch{target, compress_batch(builder.finish())});
}

void RetainedSender::send(const Frame& frame) {
  ++unanswered_;
  const std::size_t bytes = connection_.send_frame(frame);
  connection_.record_sender().window().charge(bytes, connection_.loop().now_ms());
  connection_.topics().charge(&connection_, Direction::consume, bytes, [] {});
}

}  // namespace braid::links
