// Braid, Apache-2.0.
#include "actors/metrics/client_telemetry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "actors/metrics/prometheus_text.hpp"
#include "codecs/otlp/metrics.hpp"
#include "model/compression.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

constexpr std::size_t kKeptClientBytes = 512, kMostLabelBytes = 200;
/// Longer than Prometheus usually takes to come by.
constexpr std::int64_t kLeastKeptMs = 60'000;

/// One byte that is no UTF-8 would have Prometheus refuse the whole page.
std::string printable(std::string_view text) {
  std::string plain(text.substr(0, kMostLabelBytes));
  std::ranges::replace_if(
      plain, [](char c) { return c < ' ' || c > '~'; }, '?');
  return plain;
}

/// Empty when nothing is left of it.
std::string label_name(std::string_view key) {
  std::string name;
  for (const char c : key.substr(0, kMostLabelBytes)) {
    const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (is_letter || !name.empty()) name += is_letter || (c >= '0' && c <= '9') ? c : '_';
  }
  return name;
}

using Labels = std::map<std::string, std::string>;

/// What the broker knows of the client goes before what it says.
std::string labels_of(const otlp::Point& point, Labels labels) {
  labels.emplace("name", printable(point.name));
  for (const auto& [key, value] : point.attributes) labels.emplace(label_name(key), printable(value));
  std::string text;
  for (const auto& [name, value] : labels)
    if (!name.empty() && !value.empty()) text += (text.empty() ? "{" : ",") + metric_label(name, value);
  return text + '}';
}

std::string value_text(double value) {
  if (std::isfinite(value)) return fmt::format("{}", value);
  return std::isnan(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf";
}

}  // namespace

WantedMetrics ClientTelemetry::wanted_of(const ResourceConfigs& resources, const TelemetryClient& client) {
  std::unique_lock lock(mutex_);
  auto subscriptions = subscriptions_;
  lock.unlock();
  if (!subscriptions || !subscriptions->is_of(resources.client_metrics)) {
    subscriptions = std::make_shared<const ClientSubscriptions>(resources.client_metrics);
    lock.lock();
    subscriptions_ = subscriptions;
    lock.unlock();
  }
  return subscriptions->wanted_of(client);
}

ErrorCode ClientTelemetry::push(const ResourceConfigs& resources, const TelemetryClient& client, const Push& push,
                                std::int64_t now_ms) {
  const WantedMetrics wanted = wanted_of(resources, client);
  const Key key{client.user, client.instance};
  // Clients vary their first interval by a half.
  if (const ErrorCode error = check_turn(key, push, now_ms - wanted.interval_ms / 2); error != ErrorCode::none)
    return error;
  if (push.subscription != wanted.id) return ErrorCode::unknown_subscription_id;
  if (!is_known(push.compression)) return ErrorCode::unsupported_compression_type;
  if (push.metrics.size() > kMostPushedBytes) return ErrorCode::telemetry_too_large;
  if (wanted.prefixes.empty()) return ErrorCode::none;
  const auto message =
      decompress(push.metrics.empty() ? Compression::none : push.compression, push.metrics, kMostPushedBytes);
  if (!message)
    return message.error() == CompressionError::too_large ? ErrorCode::telemetry_too_large : ErrorCode::invalid_record;

  const Labels own{{"client_id", printable(client.client_id)},
                   {"client_instance_id", client.instance_text()},
                   {"user", printable(client.user)}};
  const auto samples = std::make_shared<ClientSamples>();
  std::set<std::string> seen;
  std::size_t bytes = kKeptClientBytes + client.user.size(), made_bytes = 0, dropped = 0;
  const bool is_good = otlp::read_metrics(message->view(), [&](const otlp::Point& point) {
    if (made_bytes >= kMostClientBytes) return void(++dropped);
    if (!wanted.has(point.name)) return;
    const auto [labels, is_new] = seen.insert(labels_of(point, own));
    made_bytes += labels->size();
    if (!is_new) return;
    bytes += sizeof(std::string) + (point.is_counter ? samples->counters : samples->gauges)
                                       .emplace_back(*labels + ' ' + value_text(point.value))
                                       .size();
  });
  if (!is_good) return ErrorCode::invalid_record;
  const std::int64_t kept_ms =
      std::max<std::int64_t>(kLeastKeptMs, push.is_last ? 0 : std::int64_t{3} * wanted.interval_ms);
  keep(key, {samples, bytes, wanted.id, now_ms, now_ms + kept_ms, push.is_last}, dropped);
  return ErrorCode::none;
}

ErrorCode ClientTelemetry::check_turn(const Key& key, const Push& push, std::int64_t earliest_ms) {
  const std::lock_guard lock(mutex_);
  const auto known = clients_.find(key);
  if (known == clients_.end()) return ErrorCode::none;
  if (known->second.has_ended) return ErrorCode::invalid_request;
  const bool is_early =
      !push.is_last && push.subscription == known->second.subscription && known->second.pushed_ms > earliest_ms;
  return is_early ? ErrorCode::throttling_quota_exceeded : ErrorCode::none;
}

/// Who is here keeps its place, and its last samples when there is no room for more.
void ClientTelemetry::keep(const Key& key, Kept kept, std::size_t dropped) {
  const std::lock_guard lock(mutex_);
  dropped_ += dropped;
  if (bytes_ + kept.bytes > kMostBytes) expire(kept.pushed_ms);
  const auto known = clients_.find(key);
  const std::size_t others = bytes_ - (known == clients_.end() ? 0 : known->second.bytes);
  if (others + kept.bytes > kMostBytes) {
    dropped_ += kept.samples->gauges.size() + kept.samples->counters.size();
    return;
  }
  bytes_ = others + kept.bytes;
  clients_[key] = std::move(kept);
}

void ClientTelemetry::expire(std::int64_t now_ms) {
  std::erase_if(clients_, [&](const auto& each) {
    const bool is_over = each.second.expires_ms <= now_ms;
    if (is_over) bytes_ -= each.second.bytes;
    return is_over;
  });
}

ClientFigures ClientTelemetry::figures(std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  expire(now_ms);
  ClientFigures figures{{}, dropped_};
  for (const auto& each : clients_) figures.clients.push_back(each.second.samples);
  return figures;
}

}  // namespace braid
