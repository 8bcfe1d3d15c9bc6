// Braid, Apache-2.0.
#include "actors/sessions/session_state.hpp"

#include "actors/routing/shared_groups.hpp"

namespace braid::mqtt {

bool has_shared_filters(const FilterSet& filters) {
  return !filters.all_of([](std::string_view filter) { return !is_shared(filter); });
}

std::uint64_t SessionState::memory_bytes() const {
  // The router knows the text too, and so does a cursor while the subscription's retained messages are looked for.
  const std::uint64_t texts = filters.memory_bytes();
  const std::uint64_t cursors =
      retained.empty() ? 0 : retained.size() * (sizeof(RetainedCursor) + texts / (filters.size() + 1));
  return 2 * texts + filters.size() * indexed_filter_bytes + cursors + outbound.memory_bytes() +
         unreleased.memory_bytes() + (queue ? queue->memory_bytes() : 0);
}

bool SessionState::shares_memory(std::uint64_t counted_bytes) {
  outbound.share_memory();
  if (queue) queue->share_memory();
  return memory_bytes() < counted_bytes / 2;
}

std::size_t SessionState::router_of(std::string_view filter) const {
  return !is_shared(filter) ? router : router == 0 ? 1 : 0;
}

LoopSet SessionState::routers() const {
  LoopSet set;
  filters.all_of([&](std::string_view filter) {
    set.insert(router_of(filter));
    return true;
  });
  return set;
}

std::vector<std::pair<std::size_t, ForgetSession>> SessionState::forget_requests(std::size_t loops) const {
  // A message of all filters of a client would hold up its loop. Their texts lie in one block.
  constexpr std::size_t most_filters = 1000;
  ByteWriter texts(filters.memory_bytes());
  filters.all_of([&](std::string_view filter) {
    texts.raw(filter);
    return true;
  });
  const Bytes all = texts.finish();
  std::size_t begin = 0;
  std::vector<std::pair<std::size_t, ForgetSession>> requests;
  std::vector<std::size_t> latest(loops + 1, SIZE_MAX);
  filters.all_of([&](std::string_view filter) {
    const std::size_t at = router_of(filter);
    if (latest[at] == SIZE_MAX || requests[latest[at]].second.filters.size() == most_filters) {
      latest[at] = requests.size();
      requests.push_back({at, {number, {}}});
    }
    requests[latest[at]].second.filters.push_back(all.slice(begin, filter.size()));
    begin += filter.size();
    return true;
  });
  return requests;
}

}  // namespace braid::mqtt
