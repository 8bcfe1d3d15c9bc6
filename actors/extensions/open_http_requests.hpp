// Braid, Apache-2.0.
//
// The requests that an instance may still answer. When it ends their callers are told, or they would wait for a
// time-out.
#pragma once

#include <braid/extension.hpp>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace braid {

class OpenHttpRequests {
 public:
  using Respond = std::function<void(ext::Response)>;

  /// What answers it, once. It is open for as long as a copy of that is kept.
  Respond open(Respond caller) {
    if (callers_.size() > 2 * left_by_sweep_) {
      std::erase_if(callers_, [](const auto& each) { return each.expired(); });
      left_by_sweep_ = callers_.size();
    }
    const auto kept = std::make_shared<Respond>(std::move(caller));
    callers_.push_back(kept);
    return [kept](ext::Response response) { answer(*kept, std::move(response)); };
  }

  void answer_all(const ext::Response& response) {
    for (const auto& each : std::exchange(callers_, {}))
      if (const auto caller = each.lock()) answer(*caller, response);
  }

 private:
  static void answer(Respond& caller, ext::Response response) {
    if (caller) std::exchange(caller, nullptr)(std::move(response));
  }

  std::vector<std::weak_ptr<Respond>> callers_;
  std::size_t left_by_sweep_ = 0;
};

}  // namespace braid
