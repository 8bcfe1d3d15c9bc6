// Braid, Apache-2.0.
//
// Producer ids, unique in the cluster for ever, without asking the catalog for each: a loop takes them from it in
// blocks. What is left of a block when the broker stops is lost, and that is fine: there are 2^63. Who comes
// while a block is asked for waits for the same.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "cluster/catalog_service.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"

namespace braid {

class ProducerIds {
 public:
  static constexpr std::int32_t kBlock = 1000;
  using Done = std::function<void(Errc, ProducerId)>;

  /// Calls `done` with an id that nobody else has, at once or when the catalog has answered; in the context of `self`,
  /// a Pinned actor of this loop.
  template <class Self>
  void take(Self* self, const CatalogActor& catalog, Done done) {
    if (!line_ && next_ < end_) return done(Errc::none, ProducerId{next_++});
    // As with any answer that it is owed, `self` stays until then, and so does what its request is counted as.
    wait(self->loop(), catalog,
         self->guard([kept = caf::strong_actor_ptr(self->ctrl()), done = std::move(done)](Errc error, ProducerId id) {
           done(error, id);
         }));
  }

 private:
  class Line;
  void wait(Loop& loop, const CatalogActor& catalog, Done done);

  std::int64_t next_ = 0, end_ = 0;
  Line* line_ = nullptr;  ///< while anybody waits
};

}  // namespace braid
