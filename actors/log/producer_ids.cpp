// Braid, Apache-2.0.
#include "actors/log/producer_ids.hpp"

#include <deque>

#include "model/portion.hpp"
#include "runtime/pinned.hpp"

namespace braid {

/// Those who wait for an id, in their order. An actor of its own asks for them, since any of them may end meanwhile.
class ProducerIds::Line final : public Pinned<caf::event_based_actor> {
 public:
  Line(caf::actor_config& config, Loop& own_loop, ProducerIds& ids, CatalogActor catalog)
      : Pinned(config, own_loop), ids_(ids), catalog_(std::move(catalog)) {
    ids_.line_ = this;
  }
  const char* name() const override { return "producer-ids"; }
  void add(Done answer) { waiting_.push_back(std::move(answer)); }

  caf::behavior make_behavior() override {
    reserve();
    return {[](const AllocateProducerIds&) {}};  // without any it would end
  }
  void on_exit() override {
    if (ids_.line_ == this) ids_.line_ = nullptr;
    waiting_.clear();
    Pinned::on_exit();
  }

 private:
  void reserve() {
    ask(
        this, catalog_, AllocateProducerIds{kBlock},
        [this](const ProducerIdsAllocated& block) {
          if (block.error != Errc::none || block.count < 1)
            return refuse_all(block.error == Errc::none ? Errc::storage_failed : block.error);
          ids_.next_ = block.first.value;
          ids_.end_ = block.first.value + block.count;
          answer_some();
        },
        [this](const caf::error&) { refuse_all(Errc::shutting_down); });
  }

  /// Who comes from now on begins another line.
  void refuse_all(Errc error) {
    error_ = error;
    ids_.line_ = nullptr;
    answer_some();
  }

  void answer_some() {
    constexpr int answers_at_once = 100;
    for (int left = portion(answers_at_once); !waiting_.empty(); --left) {
      if (left == 0) return loop().post(guard([this] { answer_some(); }));
      if (error_ == Errc::none && ids_.next_ == ids_.end_) return reserve();
      const Done answer = std::move(waiting_.front());
      waiting_.pop_front();
      answer(error_, ProducerId{error_ == Errc::none ? ids_.next_++ : -1});
    }
    if (ids_.line_ == this) ids_.line_ = nullptr;
    quit();
  }

  ProducerIds& ids_;
  const CatalogActor catalog_;
  std::deque<Done> waiting_;
  Errc error_ = Errc::none;
};

void ProducerIds::wait(Loop& loop, const CatalogActor& catalog, Done done) {
  if (!line_) spawn_on<Line>(loop, *this, catalog);
  line_->add(std::move(done));
}

}  // namespace braid
