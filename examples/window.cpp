// Braid, Apache-2.0.
//
// A window: counts the records of a topic by key and by their time, and writes {"from": MS, "count": N} under that key
// to another topic. Every record is in exactly one count, whatever is killed when, for who reads with read_committed.
// Records that come when their window was closed make a further count for it. Of a key the first KiB counts.
//
//   braid serve --extension window.so --set extensions.window.from=clicks --set extensions.window.length=1m
#include <braid/extension.hpp>

using namespace braid::ext;

namespace {

/// The open window of a key, which is all the state there is.
struct Window {
  std::int64_t from_ms = 0, count = 0;

  static Window read(const std::string& text) { return {std::stoll(text), std::stoll(text.substr(text.find(' ')))}; }
  std::string text() const { return std::to_string(from_ms) + ' ' + std::to_string(count); }
};

class Counter {
 public:
  Counter(Shard& shard, std::string to, std::int64_t length_ms)
      : shard_(shard), to_(std::move(to)), length_ms_(length_ms) {
    close_soon();
  }

  void count(const Record& record, Transaction& transaction) {
    const std::string key(record.key.substr(0, 1024));  // one that cannot be committed would hold up all behind it
    const std::int64_t from_ms = record.time_ms - record.time_ms % length_ms_;
    Window window = Window::read(transaction.get(key).value_or("0 0"));
    if (window.from_ms != from_ms) {
      if (window.count != 0) close(key, window, transaction);
      window = {from_ms, 0};
    }
    ++window.count;
    transaction.put(key, window.text());
    close_soon();
  }

 private:
  void close(const std::string& key, const Window& window, Transaction& transaction) const {
    transaction.append({.topic = to_,
                        .key = key,
                        .value = "{\"from\": " + std::to_string(window.from_ms) +
                                 ", \"count\": " + std::to_string(window.count) + "}"});
    transaction.put(key, std::nullopt);
  }

  /// For keys of which nothing more comes.
  void close_soon() {
    if (std::exchange(is_closing_, true)) return;
    shard_.after(next_key_.empty() ? length_ms_ : 0, [this] {
      shard_.commit([this](Transaction& transaction) { close_some(transaction); },
                    [this](const Status& status) {
                      if (!status) shard_.warn(status.text);
                      is_closing_ = false;
                      if (!shard_.state().empty()) close_soon();
                    });
    });
  }

  /// A thousand at a time: the loop has others to serve.
  void close_some(Transaction& transaction) {
    auto at = shard_.state().lower_bound(next_key_);
    for (int i = 0; i < 1000 && at != shard_.state().end(); ++i, ++at)
      if (const Window window = Window::read(at->second); window.from_ms < shard_.time_ms() - 2 * length_ms_)
        close(at->first, window, transaction);
    next_key_ = at == shard_.state().end() ? "" : at->first;
  }

  Shard& shard_;
  const std::string to_;
  const std::int64_t length_ms_;
  std::string next_key_;
  bool is_closing_ = false;
};

}  // namespace

BRAID_EXTENSION(window, Definition& it) {
  it.describe("Counts the records of a topic by key and window, exactly once");
  const std::string from = it.text("from", "clicks", "The topic that is counted.");
  const std::string to = it.text("to", "counts", "The topic of the counts; it is created.");
  const std::int64_t length_ms = it.duration_ms("length", 60'000, 10, 86'400'000, "Of a window.");
  const std::int64_t shards = it.integer("shards", 2, 1, 256, "So many share the partitions out.");
  if (from == to) it.mistake("to", "expected another topic than 'from'");

  it.at_each_shard(static_cast<std::size_t>(shards), [=](Shard& shard) {
    shard.create_topic(to, 1, [=, &shard](const Status& status) {
      if (!status) shard.warn(status.text);
      auto& counter = shard.keep<Counter>(shard, to, length_ms);
      shard.follow(from,
                   [&counter](const Record& record, Transaction& transaction) { counter.count(record, transaction); });
    });
  });
}
