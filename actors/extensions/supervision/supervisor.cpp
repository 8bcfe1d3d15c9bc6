// Braid, Apache-2.0.
#include "actors/extensions/supervision/supervisor.hpp"

#include <memory>
#include <utility>

#include "actors/extensions/loader.hpp"

namespace braid {

void ExtensionSupervisor::begin_watching() {
  extension_.watch_stops([this] { loop().post([this] { schedule_restart(); }); });
}

void ExtensionSupervisor::request_restart(bool reloads, Hooks::Restarted done) {
  loop().post([this, request = Request{reloads, std::move(done)}] { enqueue(request); });
}

void ExtensionSupervisor::schedule_restart() {
  if (!extension_.is_stopped() || !extension_.code().is_supervised || scheduled_ || !requests_.empty()) return;
  scheduled_ = loop().after(backoff_.note_failure(loop().now_ms()), [this] {
    scheduled_.reset();
    enqueue({});
  });
}

void ExtensionSupervisor::enqueue(Request request) {
  if (scheduled_) loop().cancel(*scheduled_);
  scheduled_.reset();
  if (request.done) backoff_ = {};
  requests_.push_back(std::move(request));
  if (requests_.size() == 1) begin_next();
}

void ExtensionSupervisor::begin_next() {
  requests_.front().reloads ? reload() : restart();
}

void ExtensionSupervisor::reload() {
  using Loaded = Result<std::shared_ptr<const ExtensionCode>, std::string>;
  const auto loaded = std::make_shared<Loaded>(Unexpected{std::string()});
  const auto load = [loaded, settings = settings_, extension = extension_.shared_from_this()] {
    *loaded = load_extension_again(settings, *extension);
  };
  loop().offload(load, [this, loaded] {
    if (!*loaded) return finish(loaded->error());
    extension_.install(**loaded);
    restart();
  });
}

void ExtensionSupervisor::restart() {
  const auto replace = [this] {
    visit_loops(&Instances::replace, 0, [this] {
      ++extension_.restarts;
      if (extension_.is_stopped()) return finish("it has failed again: " + extension_.why_stopped());
      extension_.say(log::Level::info, "restarted: " + extension_.code().origin);
      finish(std::nullopt);
    });
  };
  if (!extension_.is_stopped()) return replace();
  visit_loops(&Instances::end, 0, [this, replace] {
    extension_.resume();
    replace();
  });
}

void ExtensionSupervisor::visit_loops(std::function<void()> Instances::*step, std::size_t first,
                                      const std::function<void()>& done) {
  if (first == instances_.size()) return loop().post(done);
  instances_[first].loop.post([=, this] {
    (instances_[first].*step)();
    visit_loops(step, first + 1, done);
  });
}

void ExtensionSupervisor::finish(const std::optional<std::string>& failure) {
  if (requests_.front().done) requests_.front().done(failure);
  requests_.pop_front();
  requests_.empty() ? schedule_restart() : begin_next();
}

}  // namespace braid
