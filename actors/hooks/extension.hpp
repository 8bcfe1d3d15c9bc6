// Braid, Apache-2.0.
//
// An extension as its node knows it: what it has defined, and how it behaves. One for all loops; what changes is atomic
// or behind the mutex.
#pragma once

#include <braid/extension.hpp>
#include <deque>
#include <mutex>

#include "runtime/log.hpp"

namespace braid {

class Loop;

class Extension : public std::enable_shared_from_this<Extension> {
 public:
  static constexpr std::int64_t kSlowUs = 10'000;

  std::string name, about;
  std::string origin;  ///< its file, "compiled in" or "lua"
  std::string role;    ///< whose rights it has; empty: all
  bool fails_closed = false;
  struct Setting {
    std::string key, value, about;
  };
  std::vector<Setting> settings;
  struct Figure {
    Figure(std::string_view its_name, std::string_view help, bool counts)
        : what(its_name), about(help), is_counter(counts) {}
    std::string what, about;
    bool is_counter;
    ext::Metric value = 0;
  };
  std::deque<Figure> figures;

  std::function<void(ext::Host&)> on_each_loop, on_each_node;
  std::function<void(ext::Shard&)> at_each_shard;
  std::size_t shards = 0;
  std::string assignor_name;
  std::function<void(ext::Assignment&)> assign;

  std::atomic<std::uint64_t> dropped = 0, refused = 0, slow_calls = 0;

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
  /// The same on a loop, where its time counts. `given_bytes`: what a client has given it to work on.
  template <class Clock, class Work>
  bool call(const Clock& loop, Work&& work, std::size_t given_bytes = 0) {
    const std::int64_t began_us = loop.now_us();
    if (!attempt(work)) return false;
    if (const std::int64_t took_us = loop.now_us() - began_us; took_us > kSlowUs) [[unlikely]]
      note_long_call(took_us, given_bytes);
    else if (debt_.load(std::memory_order_relaxed) > 0) [[unlikely]]
      --debt_;
    return true;
  }
  void note_slow(const std::string& what);

  bool is_stopped() const { return is_stopped_.load(std::memory_order_relaxed); }
  void stop(const std::string& why);
  std::string why_stopped() const;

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
  void note_long_call(std::int64_t took_us, std::size_t given_bytes);
  void stop_after_exception();

  log::RateLimit log_limit_;
  std::atomic<bool> is_stopped_ = false;
  std::atomic<std::int32_t> debt_ = 0;
  mutable std::mutex mutex_;
  std::string why_stopped_;
  std::map<std::pair<Responder::Of, std::size_t>, Responder> responders_;
};

/// In the order in which their hooks are called.
using ExtensionList = std::vector<std::shared_ptr<Extension>>;

}  // namespace braid
