// Braid, Apache-2.0.
#include "actors/member/relief.hpp"

#include "config/json.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid::member {
namespace {

constexpr std::string_view kReliefFact = "relief";
constexpr std::int64_t kNameAgainMs = 100;

std::optional<std::int64_t> number_of_request(const Json& request, std::string_view name) {
  const Json* member = request.find(name);
  const auto* number = member ? member->get<std::int64_t>() : nullptr;
  return number ? std::optional(*number) : std::nullopt;
}

/// Only its residents keep it from passing the lead on. Without a leader of the catalog it would let its clients go for
/// nothing.
bool is_stop_due(Situation now) {
  const auto stays = [&now] { return next_appointment(now).replica == now.noted.replica; };
  if (!now.stops_first || !now.catalog.leader || !now.lanes || !now.lanes->ending.empty() || !stays()) return false;
  now.stops_first = false;
  return !stays();
}

}  // namespace

Bytes Relief::request(NodeId successor, std::uint32_t nonce) {
  const Json::Object value{{"node", successor.value}, {"nonce", std::int64_t{nonce}}};
  return encode(
      AlterDefinitions{{{DefinitionKind::cluster, Bytes::copy(kReliefFact), Bytes::copy(to_json(value))}}, {}});
}

void Relief::follow(const CatalogChange& change, std::optional<cluster::ReplicaId> data_node, std::int64_t now_ms) {
  if (std::exchange(data_node_, data_node) != data_node) wished_.reset();
  for (const DefinitionChange& fact : change.facts) {
    if (fact.key.view() != kReliefFact) continue;
    const Json said = parse_json(fact.value.view()).value_or({});
    const auto node = number_of_request(said, "node"), nonce = number_of_request(said, "nonce");
    if (std::exchange(last_nonce_, nonce) == nonce || !node || !data_node) continue;
    wished_ = NodeId{static_cast<std::int32_t>(*node)};
    wish_ends_at_ms_ = now_ms + kRequestHoldsMs;
  }
}

Relief::Step Relief::look(const Situation& now, std::int64_t now_ms) {
  if (now.noted.replica != now.catalog.replica || (phase_ == Phase::none && !is_stop_due(now))) {
    if (now_ms >= wish_ends_at_ms_) wished_.reset();
    return Step::none;
  }
  if (phase_ == Phase::none) {
    phase_ = Phase::stopping;
    phase_ends_at_ms_ = now_ms + kStopMs;
    return Step::stop;
  }
  if (now_ms >= phase_ends_at_ms_) phase_ == Phase::stopping ? note_stopped(now_ms) : void(phase_ = Phase::given_up);
  if (phase_ != Phase::naming || now_ms < next_try_at_ms_) return Step::none;
  next_try_at_ms_ = now_ms + kNameAgainMs;
  return Step::name_successor;
}

void Relief::note_stopped(std::int64_t now_ms) {
  if (phase_ != Phase::stopping) return;
  phase_ = Phase::naming;
  phase_ends_at_ms_ = now_ms + kNamingMs;
}

}  // namespace braid::member
