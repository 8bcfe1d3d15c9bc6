// Braid, Apache-2.0.
//
// CAF keeps the handlers of an actor's open requests in a vector, and goes through it for each new request and each
// answer. In a cluster requests wait for a majority, so that tens of thousands may be open: seconds of work. Between
// two handlers all but a few are therefore filed away, and each is put back when its answer is next.
//
// The requests that one handler makes are still quadratic among themselves.
#pragma once

#include <caf/behavior.hpp>
#include <caf/message_id.hpp>
#include <map>
#include <memory>
#include <vector>

namespace braid {

class OpenRequests {
 public:
  using AtHand = std::vector<std::pair<caf::message_id, caf::behavior>>;

  /// Before each handler of the actor. `at_hand` is CAF's vector, `next` the id of the message, if there is one.
  void arrange(AtHand& at_hand, caf::message_id next = {}) {
    if (at_hand.size() > kFew) file(at_hand);
    if (filed_) put_back(at_hand, next);
  }
  void clear() { filed_.reset(); }

 private:
  static constexpr std::size_t kFew = 64;
  /// A tree, since a hash table moves all that it has whenever it grows.
  using Filed = std::map<caf::message_id, caf::behavior>;

  void file(AtHand& at_hand);
  void put_back(AtHand& at_hand, caf::message_id next);

  std::unique_ptr<Filed> filed_;  ///< most actors never have any
};

}  // namespace braid
