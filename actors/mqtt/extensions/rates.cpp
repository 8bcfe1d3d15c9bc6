// Braid, Apache-2.0.
#include "actors/mqtt/extensions/rates.hpp"

#include <fmt/format.h>

namespace braid::mqtt {
namespace {

/// Who was quiet for so long may use up so much of its rate at once.
constexpr std::int64_t kRateWindowUs = 1'000'000;
/// For each bucket that is opened: more than come, so that the table does not grow beyond what is in use.
constexpr int kTidiedEachTime = 4;

const RateSetting* rate_of(const std::vector<RateSetting>& rates, const RateSubject& subject) {
  const RateSetting* usual = nullptr;
  for (const RateSetting& rate : rates) {
    if (rate.per == subject.per && rate.name == subject.name) return &rate;
    if (rate.per == subject.per && rate.name.empty()) usual = &rate;
  }
  return usual;
}

}  // namespace

std::int64_t PublishRates::draw_us(std::size_t message_bytes, std::int64_t now_us) const {
  std::int64_t wait_us = 0;
  const double count = message_bytes == 0 ? 0 : 1;  // a message has a name
  for (const auto& bucket : messages) wait_us = std::max(wait_us, bucket->draw_us(count, now_us));
  for (const auto& bucket : bytes) wait_us = std::max(wait_us, bucket->draw_us(double(message_bytes), now_us));
  return wait_us;
}

bool RateBuckets::admit(const std::vector<RateSetting>& rates, const RateSubject& subject, std::int64_t now_us,
                        PublishRates& drawn_from) {
  const RateSetting* rate = rate_of(rates, subject);
  if (!rate) return true;
  if (rate->messages != 0) drawn_from.messages.push_back(open('m', subject, rate->messages, now_us));
  if (rate->bytes != 0) drawn_from.bytes.push_back(open('b', subject, rate->bytes, now_us));
  if (rate->connections != 0) {
    const auto bucket = open('c', subject, rate->connections, now_us);
    if (bucket->wait_us(now_us - 1'000'000 / rate->connections) != 0) return false;  // not a whole one is left
    bucket->draw_us(1, now_us);
  }
  return true;
}

std::shared_ptr<QuotaBucket> RateBuckets::open(char what, const RateSubject& subject, std::uint64_t rate,
                                               std::int64_t now_us) {
  const std::uint64_t key = std::hash<std::string>{}(
      fmt::format("{}{}{} {}", what, static_cast<int>(subject.per), subject.tenant, subject.name));
  const std::lock_guard lock(mutex_);
  for (int i = 0; i < kTidiedEachTime && !buckets_.empty(); ++i) {
    tidied_ = (tidied_ + 1) % buckets_.bucket_count();
    for (auto at = buckets_.begin(tidied_); at != buckets_.end(tidied_);)
      if (const auto& [its_key, bucket] = *at++; bucket.use_count() == 1 && bucket->is_rested(now_us))
        buckets_.erase(std::uint64_t{its_key});
  }
  auto& bucket = buckets_[key];
  if (!bucket) bucket = std::make_shared<QuotaBucket>(double(rate), kRateWindowUs);
  bucket->set_rate(double(rate));
  return bucket;
}

}  // namespace braid::mqtt
