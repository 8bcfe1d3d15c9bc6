// Braid, Apache-2.0.
//
// An extension as its node knows it: what it has defined, and how it behaves. One for all loops; what changes is atomic
// or behind the mutex.
#pragma once

#include <braid/extension.hpp>
#include <mutex>

#include "actors/hooks/extension_code.hpp"
#include "runtime/coarse_clock.hpp"
#include "runtime/log.hpp"

namespace braid {

class Loop;

class Extension : public std::enable_shared_from_this<Extension> {
 public:
  static constexpr std::int64_t kSlowUs = 10'000;

  Extension() { install(std::make_shared<ExtensionCode>()); }

  /// These may be called from any thread. Code that is replaced is kept, because other threads may still be running it.
  const ExtensionCode& code() const { return *code_.load(std::memory_order_acquire); }
  void install(std::shared_ptr<const ExtensionCode> code);
  std::shared_ptr<const ExtensionCode> share_code() const;

  std::string name;
  bool is_built_in = false;  ///< See <braid/built_in.hpp>.
  bool is_disabled = false;  ///< A built-in one that the settings turn off. It has no instances.
  /// A part of the broker that runs on state shards too. Users neither see nor reach it as an extension, and the names
  /// of its metrics begin with their own subject.
  bool is_service = false;
  bool is_the_brokers = false;  ///< its failures are logged, and do not stop it
  /// Shown as long as an instance keeps its value. These two from any thread.
  struct LabelledFigure {
    std::string what, about;
    bool is_counter;
    ext::Broker::Labels labels;
    std::weak_ptr<ext::Metric> value = {};
  };
  std::shared_ptr<ext::Metric> find_or_add(LabelledFigure figure);
  /// Those of a name stand together.
  std::vector<LabelledFigure> labelled_figures() const;

  std::atomic<std::uint64_t> dropped = 0, refused = 0, slow_calls = 0, restarts = 0, dead_letters = 0;

  /// Whether the log of a built-in one exists, so that it may have definitions. Every node knows that.
  std::atomic<bool> is_used = false;
  /// Whether it has had a hook on messages.
  std::atomic<bool> has_message_hooks = false;
  /// As in BuiltInBroker::note_applied.
  std::atomic<std::int64_t> applied_generation = -1;

  /// These two may be called from any thread. A problem is listed until its last copy is destroyed.
  std::shared_ptr<const std::string> add_problem(std::string sentence);
  std::vector<std::string> problems() const;

  void say(log::Level level, std::string_view text);

  /// Runs its code. False when it is stopped, by this call or before.
  template <class Work>
  bool attempt(Work&& work) {
    if (is_stopped()) return false;
    try {
      work();
      return true;
    } catch (...) {
      stop_after_exception();
      return false;
    }
  }
  /// The same on a loop, where its time counts; `took_us` is right on average. The coarse clock finds a call that
  /// seems slow, and those behind it are looked at closely.
  template <class Work>
  bool call(const Loop& loop, Work&& work, std::int64_t& took_us) {
    if (debt_.load(std::memory_order_relaxed) > 0) [[unlikely]]
      return call_watched(loop, std::ref(work), took_us);
    const std::int64_t began_us = coarse_now_us();
    const bool has_run = attempt(work);
    took_us = coarse_now_us() - began_us;
    if (took_us > kSlowUs && has_run) [[unlikely]]
      note_long_call(took_us);
    return has_run;
  }
  template <class Work>
  bool call(const Loop& loop, Work&& work) {
    std::int64_t took_us = 0;
    return call(loop, work, took_us);
  }
  void note_slow(const std::string& what);

  bool is_stopped() const { return is_stopped_.load(std::memory_order_relaxed); }
  void stop(const std::string& why);
  std::string why_stopped() const;
  /// Lets a stopped extension run again. None of its earlier instances may be left.
  void resume();
  /// `stopped` runs on the thread that stops it, under its lock. An empty function ends the watch.
  void watch_stops(std::function<void()> stopped);

  /// An instance that answers HTTP. `answer` is for that loop.
  struct Responder {
    enum class Of : std::uint8_t { loop, node, shard };
    using Answer = std::function<void(const ext::Request&, std::function<void(ext::Response)>)>;
    Loop* loop;
    Answer answer;
  };
  void set_responder(Responder::Of kind, std::size_t index, Responder responder);
  /// That of the shard, if one is named; else of this loop, of the node, or of the first shard.
  std::optional<Responder> find_responder(std::size_t loop, std::optional<std::size_t> shard) const;

 private:
  bool call_watched(const Loop& loop, const std::function<void()>& work, std::int64_t& took_us);
  void note_long_call(std::int64_t took_us);
  void stop_after_exception();

  std::atomic<const ExtensionCode*> code_ = nullptr;
  std::vector<std::shared_ptr<const ExtensionCode>> installed_;
  std::function<void()> stopped_;
  log::RateLimit log_limit_;
  std::atomic<bool> is_stopped_ = false;
  std::atomic<std::int32_t> debt_ = 0;
  mutable std::mutex mutex_;
  std::string why_stopped_;
  std::map<std::pair<Responder::Of, std::size_t>, Responder> responders_;
  std::map<std::pair<std::string, ext::Broker::Labels>, LabelledFigure> labelled_;
  std::size_t labelled_at_sweep_ = 0;
  std::vector<std::weak_ptr<const std::string>> problems_;
};

/// Call it in a catch block. It returns a clause that begins with "it threw".
std::string describe_current_exception();

/// The topic that holds the state of its shards.
std::string state_topic_of(const Extension& extension);

/// In the order in which their hooks are called.
using ExtensionList = std::vector<std::shared_ptr<Extension>>;

}  // namespace braid
