// Braid, Apache-2.0.
//
// A time-out for a store whose calls nothing can end, as those to a file system that hangs. Each call has a thread of
// its own, which is left behind when the caller gives up.
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "objects/store.hpp"

namespace braid::objects {
namespace {

constexpr std::size_t kMostLeftBehind = 64;
constexpr std::int64_t kLookMs = 100;
/// Progress cannot be seen, so what has much to do is given longer.
constexpr std::int64_t kSlowestBytesPerMs = 1000, kListPatience = 10;

class TimedStore final : public Store {
 public:
  TimedStore(std::unique_ptr<Store> inner, Patience patience) : patience_(patience) {
    shared_->inner = std::move(inner);
  }

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    std::size_t bytes = 0;
    for (const Bytes& part : parts) bytes += part.size();
    return within<Outcome<StoreError>>(
        time_for(bytes), key,
        [key, own = std::vector(parts.begin(), parts.end())](Store& it) { return it.put(key, own); });
  }
  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    return within<StoreResult<Bytes>>(time_for(length), {}, [=](Store& it) { return it.get(key, position, length); });
  }
  Outcome<StoreError> remove(const std::string& key) override {
    return within<Outcome<StoreError>>(time_for(0), key, [key](Store& it) { return it.remove(key); });
  }
  StoreResult<std::vector<ListedObject>> list(const std::string& folder) override {
    return within<StoreResult<std::vector<ListedObject>>>(kListPatience * time_for(0), {},
                                                          [folder](Store& it) { return it.list(folder); });
  }

 private:
  struct Shared {
    std::unique_ptr<Store> inner;
    std::mutex mutex;
    std::multiset<std::string> left_behind;  ///< calls, by the key that they change
  };
  struct Call {
    std::condition_variable ended;
    bool has_ended = false, is_left_behind = false;
  };

  std::int64_t time_for(std::size_t bytes) const {
    return patience_.timeout_ms + (patience_.is_for_whole ? 0 : static_cast<std::int64_t>(bytes) / kSlowestBytesPerMs);
  }

  template <class Answer, class Work>
  Answer within(std::int64_t limit_ms, const std::string& changed, Work work) {
    const auto answer = std::make_shared<std::optional<Answer>>();
    const char* failure = run(limit_ms, changed, [answer, work](Store& it) { answer->emplace(work(it)); });
    if (failure || !*answer) return Unexpected{StoreError{failure ? failure : "not enough memory for the request"}};
    return std::move(**answer);
  }

  /// Null when it has ended in time.
  const char* run(std::int64_t limit_ms, const std::string& changed, std::function<void(Store&)> work) try {
    const auto call = std::make_shared<Call>();
    std::unique_lock lock(shared_->mutex);
    // One that wakes must not spoil what its successor has half done.
    if (shared_->left_behind.size() >= kMostLeftBehind || (!changed.empty() && shared_->left_behind.contains(changed)))
      return "it does not answer, and earlier requests still hang";
    std::thread([shared = shared_, call, changed, work = std::move(work)] {
      try {
        work(*shared->inner);
      } catch (const std::bad_alloc&) {
      }
      const std::lock_guard ending(shared->mutex);
      if (call->is_left_behind) shared->left_behind.erase(shared->left_behind.find(changed));
      call->has_ended = true;
      call->ended.notify_one();
    }).detach();
    for (std::int64_t ms = 0; ms < limit_ms && !(ms > 0 && patience_.stopping && *patience_.stopping); ms += kLookMs)
      if (call->ended.wait_for(lock, std::chrono::milliseconds(kLookMs), [&] { return call->has_ended; }))
        return nullptr;
    shared_->left_behind.insert(changed);
    call->is_left_behind = true;
    return "it does not answer";
  } catch (const std::system_error&) {
    return "no thread is available for the request";
  }

  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  const Patience patience_;
};

}  // namespace

std::unique_ptr<Store> with_time_out(std::unique_ptr<Store> store, Patience patience) {
  return std::make_unique<TimedStore>(std::move(store), patience);
}

}  // namespace braid::objects
