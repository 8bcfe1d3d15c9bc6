// Braid, Apache-2.0.
//
// The callbacks of those who want to hear of an event on one loop.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>

namespace braid {

/// Something that lasts as long as its owner holds the shared pointer.
using Lifetime = std::weak_ptr<const void>;

template <class... Arguments>
class Listeners {
 public:
  using Listener = std::function<void(Arguments...)>;

  /// Without a lifetime, the listener stays for as long as this list.
  void add(Listener listener, std::optional<Lifetime> lifetime = std::nullopt) {
    if (calls_under_way_ == 0 && entries_.size() >= prune_at_) {
      entries_.remove_if([](const Entry& entry) { return entry.is_over(); });
      prune_at_ = 2 * entries_.size() + kLeastToPrune;
    }
    entries_.push_back({std::move(listener), std::move(lifetime)});
  }

  /// A listener may add others, which hear only of later events.
  void tell(Arguments... arguments) {
    ++calls_under_way_;
    const std::unique_ptr<int, void (*)(int*)> finish(&calls_under_way_, [](int* calls) { --*calls; });
    auto entry = entries_.begin();
    for (std::size_t left = entries_.size(); left > 0; --left, ++entry)
      if (!entry->is_over()) entry->listener(arguments...);
  }

  std::size_t size() const { return entries_.size(); }

 private:
  static constexpr std::size_t kLeastToPrune = 16;

  struct Entry {
    Listener listener;
    std::optional<Lifetime> lifetime;
    bool is_over() const { return lifetime && lifetime->expired(); }
  };

  std::list<Entry> entries_;
  std::size_t prune_at_ = kLeastToPrune;
  int calls_under_way_ = 0;
};
extern template class Listeners<>;

}  // namespace braid
