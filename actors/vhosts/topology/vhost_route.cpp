// Braid, Apache-2.0.
//
// Which queues a publish goes to. Exchanges are walked through once per publish each, so cycles of bindings between
// them end, and a queue is noted once. Nothing is allocated once the scratch vectors have grown. See vhost.hpp.
#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "actors/vhosts/topology/vhost.hpp"

namespace braid::amqp {

namespace {

/// Headers that name more routing keys than the publish itself (sender-selected distribution).
constexpr std::array<std::string_view, 2> key_headers{"CC", "BCC"};
/// Of all their keys, with one more for each: they are routed in one turn of the loop.
constexpr std::size_t kMostSelectedBytes = 32u << 10;
/// A word behind a dot may have to be matched against every word of every pattern.
constexpr std::ptrdiff_t kMostSelectedDots = 2048;

}  // namespace

Refusal check_sender_selected(const BasicProperties& properties) {
  if (!properties.has(PropertyFlag::headers)) return {};
  std::size_t bytes = 0;
  std::ptrdiff_t dots = 0;
  for (const auto name : key_headers) {
    const auto value = properties.headers.find(name);
    if (!value) continue;
    if (value->type() != FieldType::array)
      return TopologyError{ReplyCode::precondition_failed, "invalid message: {unacceptable_type_in_header,\"" +
                                                               std::string(name) + "\"," +
                                                               std::string(name_of(value->type())) + "}"};
    for (const Field& field : value->as_array()) {
      if (!field.value.is_text()) continue;
      const std::string_view key = field.value.as_text();
      bytes += key.size() + 1;
      dots += std::count(key.begin(), key.end(), '.');
    }
  }
  if (bytes > kMostSelectedBytes || dots > kMostSelectedDots)
    return TopologyError{ReplyCode::precondition_failed, "invalid message: the keys in CC and BCC are too long"};
  return {};
}

std::int64_t delay_ms(const BasicProperties& properties) {
  if (!properties.has(PropertyFlag::headers)) return 0;
  const auto delay = properties.headers.find("x-delay");
  return delay && delay->is_integer() && delay->as_integer() > 0 ? delay->as_integer() : 0;
}

Result<ExchangeNumber, TopologyError> Vhost::publishable(std::string_view name) const {
  const auto found = find_exchange(name);
  if (!found) return Unexpected{not_found("exchange", name)};
  if (exchange(*found).internal)
    return Unexpected{TopologyError{ReplyCode::access_refused, "cannot publish to internal " + text_of_exchange(name)}};
  return *found;
}

void Vhost::collect_keys(const Publication& publication) {
  routing_keys_.assign(1, publication.routing_key);
  if (!publication.properties.has(PropertyFlag::headers)) return;
  for (const auto name : key_headers) {
    const auto value = publication.properties.headers.find(name);
    if (!value || value->type() != FieldType::array) continue;
    for (const Field& field : value->as_array())
      if (field.value.is_text()) routing_keys_.push_back(field.value.as_text());
  }
}

Routed Vhost::route(ExchangeNumber from, const Publication& publication, bool after_delay) {
  ++publish_;
  routed_.clear();
  delayed_.clear();
  pending_.assign(1, from);
  exchange(from).visited = publish_;
  collect_keys(publication);
  std::size_t steps = 0;
  for (bool first = true; !pending_.empty(); first = false) {
    const ExchangeNumber number = pending_.back();
    pending_.pop_back();
    Exchange& at = exchange(number);
    if (at.type == ExchangeType::delayed && !after_delay && delay_ms(publication.properties) > 0) {
      delayed_.push_back(number);
      continue;
    }
    route_through(at, number, publication, first && publication.by_first_word);
    steps += routing_keys_.size() + found_;
  }
  keys_.end_matches();
  return {routed_, delayed_, steps};
}

bool Vhost::prepare_matches(ExchangeNumber from, const Publication& publication, MatchProgress& progress) {
  if (check_sender_selected(publication.properties)) return true;
  keys_.begin_preparing(progress);
  try {
    route(from, publication, true);
  } catch (const std::bad_alloc&) {
    keys_.end_preparing();
    throw;
  }
  return keys_.end_preparing();
}

Routed Vhost::leave_out(QueueNumber number) {
  const bool was_among_them = std::erase(routed_, number) > 0;
  return {routed_, delayed_, 0, was_among_them ? queue_name(number) : std::string_view()};
}

void Vhost::deliver(Destination to) {
  ++found_;
  if (!to.is_exchange()) {
    Queue& target = queue(to.queue());
    if (std::exchange(target.visited, publish_) != publish_) routed_.push_back(to.queue());
    return;
  }
  Exchange& target = exchange(to.exchange());
  if (std::exchange(target.visited, publish_) != publish_) pending_.push_back(to.exchange());
}

void Vhost::route_through(Exchange& at, ExchangeNumber number, const Publication& publication, bool by_first_word) {
  found_ = 0;
  const auto each = [this](Destination to) { deliver(to); };
  switch (at.routes_as) {
    case ExchangeType::direct:
      for (const auto key : routing_keys_) {
        if (number != default_exchange_) {
          keys_.match_key(at.root, key, each);
        } else if (const auto named = find_queue(key)) {
          deliver(*named);
        }
      }
      break;
    case ExchangeType::topic:
      for (const auto key : routing_keys_) keys_.match_pattern(at.root, key, each, by_first_word);
      break;
    case ExchangeType::headers:
      at.header_index->match(publication.properties.headers, header_scratch_,
                             [this](std::uint32_t binding) { deliver(bindings_[binding].destination); });
      break;
    case ExchangeType::consistent_hash:
      to_ring(at, number, publication);
      break;
    case ExchangeType::fanout:
    case ExchangeType::delayed:
      keys_.match_all(at.root, each);
      break;
  }
  if (found_ > 0 || by_first_word) return;
  if (const auto alternate = find_alternate(number)) deliver(*alternate);
}

std::optional<ExchangeNumber> Vhost::find_alternate(ExchangeNumber number) const {
  const Exchange& at = exchange(number);
  const std::string& name = at.alternate.empty() ? at.default_alternate : at.alternate;
  return name.empty() ? std::nullopt : find_exchange(name);
}

void Vhost::to_ring(Exchange& at, ExchangeNumber number, const Publication& publication) {
  if (std::exchange(at.ring_is_old, false)) {
    at.ring->clear();
    each_binding(number, [&at](const Binding& binding) { at.ring->add(binding.destination, binding.key); });
  }
  if (at.ring->empty()) return;
  const BasicProperties& properties = publication.properties;
  std::array<char, 20> digits;
  const auto decimal = [&digits](auto value) {
    return std::string_view(
        digits.data(), static_cast<std::size_t>(std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr -
                                                digits.data()));
  };
  std::string_view text;
  switch (at.hash_of) {
    case HashOf::routing_key:
      text = publication.routing_key;
      break;
    case HashOf::header:
      if (const auto value = properties.headers.find(at.hash_header))
        text = value->is_integer() ? decimal(value->as_integer()) : value->as_text();
      break;
    case HashOf::correlation_id:
      text = properties.correlation_id;
      break;
    case HashOf::message_id:
      text = properties.message_id;
      break;
    case HashOf::timestamp:
      if (properties.has(PropertyFlag::timestamp)) text = decimal(properties.timestamp);
      break;
  }
  deliver(at.ring->choose(stable_hash(text)));
}

}  // namespace braid::amqp
