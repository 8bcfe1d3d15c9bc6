// Braid, Apache-2.0.
#include "actors/access/access.hpp"

namespace braid {

const SessionQuotas* ConnectionAccess::quotas_for(std::optional<std::string_view> client_id) {
  const ClientQuotasRef& all = services_.directory.quotas();
  if (all->empty() || !is_in()) return nullptr;
  if (!meter_) meter_ = std::make_unique<Meter>();
  const std::string whole_id = whole_name(tenant(), client_id.value_or(""));
  meter_->quotas.update(*services_.quota_buckets, all, principal().name,
                        client_id ? std::optional<std::string_view>(whole_id) : std::nullopt, services_.loop.now_us());
  return &meter_->quotas;
}

std::optional<usage::Excess> ConnectionAccess::count_connection(const usage::OwnerRef& owner) {
  if (connection_ || !owner) return std::nullopt;
  auto excess = owner->check(usage::Resource::connections);
  if (!excess) connection_ = std::make_unique<usage::Charge>(owner, usage::Resource::connections);
  return excess;
}

QuotaBucket* ConnectionAccess::find_bucket(Direction direction) {
  const SessionQuotas* quotas = quotas_for(std::nullopt);
  return !quotas ? nullptr : direction == Direction::produce ? quotas->produce() : quotas->consume();
}

std::int64_t ConnectionAccess::draw_ms(Direction direction, std::size_t bytes) {
  QuotaBucket* bucket = bytes != 0 ? find_bucket(direction) : nullptr;
  return bucket ? bucket->draw_us(static_cast<double>(bytes), services_.loop.now_us()) / 1000 : 0;
}

security::Decision ConnectionAccess::decide_names(Verb verb, std::string_view names, std::string_view whole) const {
  const auto said = name_within(tenant(), services_.routes.home_of(whole));  // a route may lead out of the tenant
  if (!services_.routes.topic_for(whole, services_.directory))
    return rights().decide_live(verb, names, said.value_or(""));
  if (!said) return {};
  // A live message does not show whose copy it is.
  if (verb == Verb::read && holds_copies(*said) && rights().has_denial())
    if (const auto denial = acls().find_denial(verb, *said); denial.is_forbidden()) return denial;
  return rights().decide_kept(verb, names, *said);
}

Grant ConnectionAccess::grant(Verb verb, std::string_view topic) {
  constexpr std::size_t kMaxKeptGrants = 16;
  if (is_unlimited()) return {};
  const std::pair versions{rights_version(), services_.directory.version()};
  if (!grants_ || grants_->versions != versions || grants_->by_topic.size() > kMaxKeptGrants)
    grants_ = std::make_unique<Grants>(Grants{versions});
  const auto [kept, is_new] = grants_->by_topic.try_emplace({verb, std::string(topic)});
  if (is_new) kept->second = acls().grant(verb, topic);
  return kept->second;
}

Grant ConnectionAccess::grant(Verb verb, const Topic& topic) {
  const auto said = name_within(tenant(), topic.name);
  return said ? grant(verb, *said) : Grant::nothing();
}

}  // namespace braid
