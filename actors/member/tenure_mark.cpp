// Braid, Apache-2.0.
#include "actors/member/tenure_mark.hpp"

#include "actors/member/first_commands.hpp"
#include "cluster/shards/pinned_shards.hpp"
#include "config/json.hpp"

namespace braid::member {
namespace {

constexpr std::string_view kTenureFact = "tenure";

void follow_tenure_mark(DefinitionEdit& mark, const CatalogChange& change) {
  if (change.is_whole) mark.value.reset();
  for (const DefinitionChange& fact : change.facts)
    if (fact.key.view() == kTenureFact) mark.value = fact.is_gone ? std::nullopt : std::optional(fact.value);
}

}  // namespace

DefinitionEdit tenure_mark_in(const CatalogChange& whole) {
  DefinitionEdit mark{DefinitionKind::cluster, Bytes::copy(kTenureFact), std::nullopt};
  follow_tenure_mark(mark, whole);
  return mark;
}

void TenureMark::follow(const CatalogChange& change) {
  follow_tenure_mark(known_, change);
}

Bytes TenureMark::note_own(std::uint64_t index) {
  own_ = "{\"index\":" + std::to_string(index) + "}";
  const DefinitionEdit no_pins{known_.kind, Bytes::copy(std::string_view(cluster::kPinsFact)),
                               Bytes::copy("{\"version\":" + std::to_string(index + 1) + "}")};
  return encode(AlterDefinitions{{{known_.kind, known_.key, Bytes::copy(own_)}, no_pins}, {known_}});
}

bool TenureMark::is_own_in(const CatalogChange& whole) const {
  const DefinitionEdit mark = tenure_mark_in(whole);
  return mark.value && mark.value->view() == own_;
}

/// A node's epoch is of an index behind its mark's, and before the next one's.
bool TenureMark::is_anothers_since(LeaderEpoch epoch) const {
  if (!known_.value || known_.value->view() == own_) return false;
  const Json mark = parse_json(known_.value->view()).value_or({});
  const Json* member = mark.find("index");
  const auto* index = member ? member->get<std::int64_t>() : nullptr;
  return !index || epoch_of_index(static_cast<std::uint64_t>(*index)) >= epoch;
}

}  // namespace braid::member
