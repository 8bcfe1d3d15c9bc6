// Braid, Apache-2.0.
//
// An answer for which the log is read. To ask and leave costs a client next to nothing, so the journal is told who
// asks, and spares the disk when that actor has ended.
#pragma once

#include <caf/abstract_actor.hpp>
#include <caf/actor_control_block.hpp>
#include <utility>

#include "persistence/journal/journal.hpp"
#include "runtime/pinned.hpp"

namespace braid {

template <class Reply>
class ReadPromise final : public Promise<Reply>, public ReadAsker {
 public:
  /// The sender is looked at first: a promise takes it out of the message.
  template <class Self>
  explicit ReadPromise(Self* self) : ReadPromise(self, caf::weak_actor_ptr(self->current_sender().get())) {}

  /// The asker may live on any loop.
  bool has_gone() const override {
    const caf::strong_actor_ptr asker = asker_.lock();
    return !asker || asker->get()->getf(caf::abstract_actor::is_cleaned_up_flag);
  }

 private:
  template <class Self>
  ReadPromise(Self* self, caf::weak_actor_ptr asker) : Promise<Reply>(self), asker_(std::move(asker)) {}

  caf::weak_actor_ptr asker_;
};

}  // namespace braid
