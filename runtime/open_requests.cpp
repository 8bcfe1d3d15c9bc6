// Braid, Apache-2.0.
#include "runtime/open_requests.hpp"

#include <new>

namespace braid {

void OpenRequests::file(AtHand& at_hand) try {
  if (!filed_) filed_ = std::make_unique<Filed>();
  for (auto behind = filed_->end(); !at_hand.empty(); at_hand.pop_back())
    behind = filed_->emplace_hint(behind, std::move(at_hand.back()));
} catch (const std::bad_alloc&) {
  // The rest stays where it is, and is found as well.
}

void OpenRequests::put_back(AtHand& at_hand, caf::message_id next) {
  const auto take = [&](Filed::iterator request) {
    if (request == filed_->end()) return;
    at_hand.emplace_back(request->first, std::move(request->second));
    filed_->erase(request);
  };
  if (next.is_response()) take(filed_->find(next));
  // CAF ends an actor without a behaviour when it sees the last request answered.
  if (at_hand.size() < 2) take(filed_->begin());
  if (filed_->empty()) clear();
}

}  // namespace braid
