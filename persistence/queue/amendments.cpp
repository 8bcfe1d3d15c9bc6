// Braid, Apache-2.0.
#include "persistence/queue/amendments.hpp"

#include <utility>

#include "model/byte_io.hpp"

namespace braid {

Bytes Amendments::of(Offset offset) const {
  const auto found = by_offset_.find(offset);
  return found == by_offset_.end() ? Bytes() : found->second;
}

Offset Amendments::run_end(Offset first) const {
  const auto next = by_offset_.lower_bound(first);
  if (next == by_offset_.end()) return Offset(INT64_MAX);
  return next->first == first ? Offset(first.value + 1) : next->first;
}

bool Amendments::merge(Offset offset, const Bytes& amendment, std::uint64_t room) {
  const Bytes before = of(offset);
  std::set<std::string_view> names;
  ByteWriter out(amendment.size() + before.size());
  for (const Bytes* part : {&amendment, &before})
    for (ByteReader in(*part); in.remaining() > 0 && !in.failed();) {
      const std::string_view name = in.take_sized(), value = in.take_sized();
      if (!names.insert(name).second) continue;
      out.sized(name);
      out.sized(value);
    }
  const std::uint64_t had = before.empty() ? 0 : before.size() + entry_bytes;
  if (out.size() == 0 || out.size() > most_bytes_of_one || out.size() + entry_bytes > had + room) return false;
  bytes_ += out.size() + entry_bytes - had;
  by_offset_[offset] = Bytes::copy(out.view());
  changed_.insert(offset);
  return true;
}

void Amendments::restore(Offset offset, Bytes amendment) {
  bytes_ += amendment.size() + entry_bytes;
  by_offset_.emplace(offset, std::move(amendment));
}

void Amendments::forget_if(const std::function<bool(Offset)>& has_left) {
  std::erase_if(by_offset_, [&](const auto& each) {
    if (!has_left(each.first)) return false;
    bytes_ -= each.second.size() + entry_bytes;
    changed_.insert(each.first);
    return true;
  });
}

void Amendments::each_change(bool everything, const std::function<void(Offset, std::optional<Bytes>)>& each) {
  if (everything)
    for (const auto& [offset, amendment] : by_offset_) changed_.insert(offset);
  for (const Offset offset : std::exchange(changed_, {})) {
    const auto found = by_offset_.find(offset);
    each(offset, found == by_offset_.end() ? std::nullopt : std::optional(found->second));
  }
}

}  // namespace braid
