// Braid, Apache-2.0.
#include "actors/member/tenure_mark.hpp"

#include "actors/member/first_commands.hpp"
#include "cluster/facts.hpp"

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

Bytes TenureMark::note_own(NodeId node, std::uint64_t index) {
  own_ = "{\"index\":" + std::to_string(index) + "}";
  const DefinitionEdit host = cluster::service_host_edit({node, epoch_of_index(index + 1)});
  return encode(AlterDefinitions{{{known_.kind, known_.key, Bytes::copy(own_)}, host}, {known_}});
}

bool TenureMark::is_own_in(const CatalogChange& whole) const {
  const DefinitionEdit mark = tenure_mark_in(whole);
  return mark.value && mark.value->view() == own_;
}

}  // namespace braid::member
