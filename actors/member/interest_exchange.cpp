// Braid, Apache-2.0.
#include "actors/member/interest_exchange.hpp"

namespace braid::member {

InterestExchange::InterestExchange(const MemberParts& member, const NodeLeases& leases,
                                   std::shared_ptr<interest::RoutingLink> link)
    : member_(member), leases_(leases), link_(std::move(link)) {
  summaries_.follow_facts();
  link_->set_membership({std::nullopt, incarnations_});
}

void InterestExchange::follow_facts(bool have_incarnations_changed) {
  if (summaries_.follow_facts() && table_) table_->set_summaries(summaries_.stored());
  if (have_incarnations_changed) follow_incarnations();
}

void InterestExchange::follow_incarnations() {
  auto lives = leases_.incarnations().lives();
  std::erase_if(newer_,
                [&](const auto& each) { return each.second <= leases_.incarnations().current(each.first).number; });
  for (const auto& [node, number] : newer_) lives[node] = {number};
  incarnations_ = leases::Incarnations(std::move(lives));
  if (table_) table_->follow(incarnations_);
  link_->set_membership({leases_.own() == incarnation_ ? incarnation_ : std::nullopt, incarnations_});
}

void InterestExchange::look() {
  follow_incarnation();
  take_changes();
  // The node has closed their connections by now.
  if (!own_.has_clean_sessions()) has_lost_subscribers_ = false;
  send_pieces();
  publish_table();
  show_lease();
  confirm_subscriptions();
}

void InterestExchange::follow_incarnation() {
  if (leases_.own() == incarnation_) return;
  has_lost_subscribers_ |= incarnation_ && own_.has_clean_sessions();
  link_->set_lease(INT64_MIN);
  incarnation_ = leases_.own();
  link_->set_membership({incarnation_, incarnations_});
  own_.restart_streams();
  table_.reset();
  if (!incarnation_) return;
  const std::vector<leases::Incarnation> earlier = incarnations_.unfenced();
  table_.emplace(interest::seed_of_cluster(member_.status.catalog.cluster_id), std::set(earlier.begin(), earlier.end()),
                 link_->state_shards());
  table_->follow(incarnations_);
  table_->set_summaries(summaries_.stored());
}

void InterestExchange::take_changes() {
  for (interest::RoutingLink::Changes& changes : link_->take_changes()) {
    // A subscription may have come and gone in one turn.
    for (const interest::OwnedFilter& filter : changes.added) {
      own_.add(filter);
      summaries_.note_added(filter);
    }
    for (const interest::OwnedFilter& filter : changes.removed) own_.remove(filter);
    for (const interest::ShardLoad& load : changes.loaded) own_.note_loaded(load);
    for (const interest::ShardLoad& load : changes.opened) own_.open(load);
    if (!changes.opened.empty()) summaries_.note_opened();
    if (changes.given_up) own_.give_up(*changes.given_up);
    if (changes.in_force) waiting_.push_back({own_.version(), std::move(changes.in_force)});
  }
}

void InterestExchange::send_pieces() {
  if (!incarnation_) return;
  for (auto& [to, piece] : own_.take_due(*incarnation_, incarnations_.unfenced(), member_.loop.now_ms()))
    member_.send(to, std::move(piece));
}

void InterestExchange::hear(NodeId from, const Note& note) {
  if (!incarnation_) return;
  if (const auto* piece = std::get_if<interest::Piece>(&note)) {
    if (piece->id.to != incarnation_->number) return;
    if (piece->id.from > incarnations_.current(from).number) {
      newer_[from] = piece->id.from;
      follow_incarnations();
    }
    if (!table_->apply(from, *piece)) return;
    publish_table();
    member_.send(from, piece->id);
  } else if (const auto* id = std::get_if<interest::PieceId>(&note)) {
    if (const auto version = own_.confirm(from, *id)) barrier_.confirm({from, id->to}, *version);
  }
}

void InterestExchange::publish_table() {
  constexpr std::uint64_t kTableEntryBytes = 16, kOwnFilterBytes = 112;
  if (!table_ || !table_->has_changed()) return;
  auto snapshot = table_->publish();
  const bool have_leaders_changed = std::exchange(published_leaders_, snapshot->leaders()) != snapshot->leaders();
  link_->publish(std::move(snapshot), kTableEntryBytes * table_->filter_count() + kOwnFilterBytes * own_.filter_count(),
                 have_leaders_changed);
}

void InterestExchange::confirm_subscriptions() {
  if (!incarnation_ || has_lost_subscribers_) return;
  // The summaries come first: a node that the barrier does not wait for has then joined after their commit.
  const std::uint64_t covered = summaries_.look();
  for (; !waiting_.empty() && waiting_.front().version <= covered; waiting_.pop_front())
    barrier_.wait(waiting_.front().version, std::move(waiting_.front().done));
  // A node that has just joined needs this one's interest even if nobody subscribes, so something always waits for it.
  if (covered > awaited_version_ || (!barrier_.newest_awaited() && barrier_.passed(incarnations_) < covered))
    barrier_.wait(awaited_version_ = covered, [] {});
  barrier_.tick(incarnations_, member_.loop.now_ms());
}

std::vector<leases::NoProgress> InterestExchange::complaints() {
  const auto unanswered = link_->take_unanswered();
  if (!incarnation_) return {};
  const std::int64_t now_ms = member_.loop.now_ms();
  const std::set<NodeId> in_contact = leases_.in_contact();
  auto all = barrier_.complaints(*incarnation_, in_contact, now_ms);
  for (const auto& [node, since_ms] : unanswered)
    if (!in_contact.contains(node) && now_ms - since_ms >= leases::kSilentForMs)
      all.push_back({*incarnation_, incarnations_.current(node), true, now_ms - since_ms});
  return all;
}

}  // namespace braid::member
