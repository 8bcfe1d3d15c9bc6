// Braid, Apache-2.0.
#include "actors/access/quotas.hpp"

namespace braid {

namespace {

/// Clients choose their ids, and so how many buckets there are.
constexpr std::size_t kBucketBytes = 160, kMostIdleBucketBytes = 1u << 20;

struct Level {
  bool of_user, of_client;
  bool every_user, every_client;
};
constexpr Level levels[] = {
    {true, true, false, false}, {true, true, false, true},  {true, false, false, false}, {true, true, true, false},
    {true, true, true, true},   {true, false, true, false}, {false, true, false, false}, {false, true, false, true},
};

/// A bucket keeps its debt as time, and a higher rate pays it off sooner.
void change_rate(QuotaBucket& bucket, double rate, std::int64_t now_us) {
  const double before = bucket.rate(), owed_s = static_cast<double>(bucket.wait_us(now_us)) / 1e6;
  if (rate > before) bucket.draw_us(-owed_s * before * (1 - before / rate), now_us);
  bucket.set_rate(rate);
}

}  // namespace

std::optional<QuotaChoice> choose_quota(const ClientQuotas& quotas, std::string_view user,
                                        std::optional<std::string_view> client_id, std::string_view key) {
  for (const Level& level : levels) {
    if (level.of_client && !client_id) continue;
    QuotaEntity entity;
    const auto add = [&](std::string_view type, std::string_view name, bool every) {
      entity.emplace(type, every ? std::nullopt : std::optional<std::string>(name));
    };
    if (level.of_user) add(kQuotaUser, user, level.every_user);
    if (level.of_client) add(kQuotaClientId, *client_id, level.every_client);
    const auto values = quotas.find(entity);
    if (values == quotas.end()) continue;
    const auto value = values->second.find(key);
    if (value == values->second.end()) continue;
    QuotaEntity sharing;
    if (level.of_user) sharing.emplace(kQuotaUser, std::string(user));
    if (level.of_client) sharing.emplace(kQuotaClientId, std::string(*client_id));
    return QuotaChoice{value->second, std::string(key) + ' ' + encode_quota_entity(sharing)};
  }
  return std::nullopt;
}

std::shared_ptr<QuotaBucket> QuotaBuckets::open(const QuotaChoice& choice, std::int64_t now_us) {
  const std::lock_guard lock(mutex_);
  if (buckets_.size() >= tidy_at_) {
    std::size_t idle_bytes = 0;
    std::erase_if(buckets_, [&](const auto& entry) {
      if (entry.second.use_count() > 1) return false;
      return entry.second->is_rested(now_us) ||
             (idle_bytes += kBucketBytes + entry.first.size()) > kMostIdleBucketBytes;
    });
    tidy_at_ = std::max<std::size_t>(64, buckets_.size() * 2);
  }
  std::shared_ptr<QuotaBucket>& bucket = buckets_[choice.bucket];
  if (bucket.use_count() > 1)
    change_rate(*bucket, choice.rate, now_us);
  else if (bucket && bucket->rate() == choice.rate)
    bucket->forgive(now_us);
  else
    bucket = std::make_shared<QuotaBucket>(choice.rate, window_us_);
  return bucket;
}

std::optional<std::int64_t> QuotaBuckets::count_connection_us(const ClientQuotas& quotas, const std::string& ip,
                                                              std::int64_t now_us) {
  if (quotas.empty()) return 0;
  const std::string address = plain_address(ip).value_or(ip);
  auto quota = quotas.find({{std::string(kQuotaIp), address}});
  if (quota == quotas.end()) quota = quotas.find({{std::string(kQuotaIp), std::nullopt}});
  if (quota == quotas.end()) return 0;
  const double rate = quota->second.at("connection_creation_rate");
  const std::lock_guard lock(mutex_);
  if (addresses_.size() >= tidy_addresses_at_) {
    std::erase_if(addresses_, [&](const auto& entry) { return entry.second.is_rested(now_us); });
    tidy_addresses_at_ = std::max<std::size_t>(64, addresses_.size() * 2);
  }
  QuotaBucket& bucket = addresses_.try_emplace(address, rate, window_us_).first->second;
  bucket.set_rate(rate);
  const std::int64_t wait_us = bucket.wait_us(now_us);
  if (wait_us > kLongestConnectionWaitUs) return std::nullopt;
  bucket.draw_us(1, now_us);
  return wait_us;
}

void SessionQuotas::update(QuotaBuckets& buckets, const ClientQuotasRef& quotas, std::string_view user,
                           std::optional<std::string_view> client_id, std::int64_t now_us) {
  if (quotas_ == quotas && client_id_ == client_id) return;
  quotas_ = quotas;
  client_id_ = client_id;
  const auto open = [&](std::string_view key) {
    const auto choice = choose_quota(*quotas, user, client_id, key);
    return choice ? buckets.open(*choice, now_us) : nullptr;
  };
  produce_ = open("producer_byte_rate");
  consume_ = open("consumer_byte_rate");
  mutate_ = open("controller_mutation_rate");
  time_ = open("request_percentage");
}

}  // namespace braid
