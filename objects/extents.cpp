// Braid, Apache-2.0.
#include "objects/extents.hpp"

#include <algorithm>

namespace braid::objects {

void Extents::insert(const Extent& extent) {
  erase(extent);
  all_.insert(behind(extent.end), extent);
  bytes_ += extent.bytes;
}

void Extents::erase(const ObjectName& name) {
  const auto at = find(name);
  if (at == all_.end()) return;
  bytes_ -= at->bytes;
  all_.erase(at);
}

std::deque<Extent>::const_iterator Extents::find(const ObjectName& name) const {
  for (auto at = behind(Offset(name.end.value - 1)); at != all_.end() && at->end == name.end; ++at)
    if (static_cast<const ObjectName&>(*at) == name) return at;
  return all_.end();
}

std::deque<Extent>::const_iterator Extents::behind(Offset offset) const {
  return std::ranges::upper_bound(all_, offset, {}, &Extent::end);
}

Offset Extents::covered_from(Offset offset) const {
  for (auto at = behind(offset); at != all_.end() && at->first <= offset; ++at) offset = at->end;
  return offset;
}

}  // namespace braid::objects
