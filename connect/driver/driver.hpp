// Braid, Apache-2.0.
//
// What a family of connectors has to bring: a way to write a batch to its target, or to fetch one from it. Positions,
// batching, order, retries, dead letters, pausing and metrics are the runtime's, and the same for all.
//
// A driver lives on a thread of its own, and blocks there. It reports trouble by throwing.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace braid {
class Json;
}

namespace braid::connect {

/// A message on its way out of the broker, or into it.
struct Item {
  std::string topic;  ///< where it was read; from a source its name over there, for the template of `topic`
  std::optional<std::string> key = {}, value = {};  ///< the key of what came over MQTT is its name
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::int64_t time_ms = -1;  ///< since 1970
  /// Where it is read, which is the same at each try. For a replayed dead letter, this is a place among those.
  std::int32_t partition = -1;
  std::int64_t offset = -1;
  /// The type marks (model/logical_type.hpp) of a value and a key that were decoded to JSON.
  std::string value_types = {}, key_types = {};
  /// The type that the Schema Registry has for the value (schemas/row_type.hpp), if any.
  std::shared_ptr<const Json> row_type = {};
  /// Where a replayed dead letter was first read. The offset is -1 for any other item.
  std::int32_t first_partition = -1;
  std::int64_t first_offset = -1;
  bool is_sparkplug = false;  ///< The value is a decoded Sparkplug message (formats/sparkplug.hpp).

  /// With `topic`, these are its identity: a target that has keys takes it once.
  std::int32_t own_partition() const { return first_offset < 0 ? partition : first_partition; }
  std::int64_t own_offset() const { return first_offset < 0 ? offset : first_offset; }
};

/// The target is away, or refuses everything, as with a wrong password. The driver is destroyed, and after a pause
/// another one gets the same items. So is any other exception.
struct Unavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};
/// Nothing of the batch was written, because of an item that will never be taken. The runtime finds it by halving.
struct Refused : std::runtime_error {
  using std::runtime_error::runtime_error;
};
/// An item that will never be taken, and becomes a dead letter.
struct Rejection {
  std::size_t index;  ///< in the batch
  std::string reason;
  bool is_skipped = false;  ///< The target drops it on purpose. It is counted as skipped, and is no dead letter.
};
/// Unavailable, when the target has the first items but for those that it has rejected. The next driver gets the rest:
/// a full queue or a quota may never take a whole batch at once.
struct Interrupted : Unavailable {
  Interrupted(const std::string& why, std::size_t first_open, std::vector<Rejection> rejected)
      : Unavailable(why), done(first_open), rejections(std::move(rejected)) {}
  std::size_t done;                   ///< so many, and not all
  std::vector<Rejection> rejections;  ///< those behind them do not count
};

/// A sink has met too many refusals in a row, and must not write what follows them. The driver stays open.
struct CutShort : std::exception {
  explicit CutShort(std::size_t run_end, std::optional<std::vector<Rejection>> answered = {})
      : end(run_end), rejections(std::move(answered)) {}

  std::size_t end;  ///< The index after the last of those refusals.
  /// If set, the target has the items before `end`, except these. Otherwise it has none of the batch.
  std::optional<std::vector<Rejection>> rejections;
};

/// A line of a family's schema.
struct Option {
  enum class Kind : std::uint8_t {
    text,
    secret,   ///< never shown
    pattern,  ///< a text with placeholders: pattern.hpp
    choice,   ///< one of `choices`
    flag,
    integer,   ///< these three from `least` to `most`
    duration,  ///< read as milliseconds
    size,      ///< read as bytes
  };
  std::string_view name;  ///< ending with ".*" it stands for any number, such as headers.Accept
  Kind kind;
  const char* usual;  ///< as a user would write it; null: it has to be given
  std::string_view about;
  std::string_view choices = {};  ///< with blanks between them
  std::int64_t least = 0, most = INT64_MAX;
};

/// The settings of one connector: checked by its schema, with what is usual filled in, and references resolved.
class Options {
 public:
  /// Flags, durations and sizes are decimal numbers here.
  using Values = std::map<std::string, std::string, std::less<>>;
  explicit Options(Values values) : values_(std::move(values)) {}

  /// The name has to be in the schema. All have `name`, and `timeout`, within which a call that hears nothing ends.
  const std::string& text(std::string_view name) const;
  bool has(std::string_view name) const { return values_.contains(name); }
  std::int64_t number(std::string_view name) const;
  bool flag(std::string_view name) const { return number(name) != 0; }
  /// Those of "prefix.*", without the prefix.
  std::vector<std::pair<std::string, std::string>> below(std::string_view prefix) const;

 private:
  Values values_;
};

/// What a driver is opened with. It outlives the driver.
struct Task {
  Options options;
  std::size_t index = 0, count = 1;     ///< among the connector's tasks. A partition is of one task
  std::atomic<bool> is_ending = false;  ///< who waits for long looks at it
  /// For a sink that waits beyond `timeout` because its target has asked for that: why. It is shown until `write` ends.
  std::function<void(std::string)> held_up = {};

  /// A source cannot continue where it stopped, so messages may be missing. The text says why.
  std::function<void(std::string)> report_gap = {};
  /// A sink has left out a field, because the target has no column for it.
  std::function<void(std::string_view)> report_ignored_field = {};
  /// A sink has put a field into its table's overflow column.
  std::function<void(std::string_view)> report_overflow = {};
  /// Something that the operator should know, but that loses nothing yet.
  std::function<void(std::string)> warn = {};

  /// For the write that is under way: how many refusals in a row make the sink hold (0: none), and how many came
  /// directly before it. See refusal_run.hpp.
  std::size_t refusal_limit = 0, refusals_before = 0;
  /// For the write that is under way: the ID of the topic that its offsets count in, and the offset at which its batch
  /// starts. All that precedes the batch is committed, dead letters included.
  std::string topic_id = {};
  std::int64_t batch_start = 0;
};

class Sink {
 public:
  virtual ~Sink() = default;
  /// Returns when the target has, as durably as it can, all but what it has rejected. One item at least, all of one
  /// partition, in its order. After a crash a batch begins where it began before, and may be longer or shorter.
  virtual std::vector<Rejection> write(std::span<const Item> items) = 0;

  /// Throws Unavailable if the target lacks something that the options name, or warns if that may come by itself.
  /// It changes nothing there.
  virtual void probe() {}

  // These two are called only if Driver::is_transactional.
  /// Makes all writes since the last commit durable at once. It is also called without any write, after opening.
  virtual void commit() {}
  /// Runs between transactions, every `maintenance.interval`.
  virtual void maintain() {}
};

class Source {
 public:
  struct Fetched {
    std::vector<Item> items;
    /// Where to go on behind them, in the driver's own words. It is committed with them, so a source that can go back
    /// to it delivers once. Empty: as it was.
    std::string position = {};
  };
  virtual ~Source() = default;
  /// What has come, about within these limits. Waits for the first item a fraction of a second, at most.
  virtual Fetched fetch(std::size_t most_items, std::size_t most_bytes) = 0;
  /// All that was fetched is durable here, and the other side may forget it. When that fails the driver is destroyed.
  virtual void acknowledge() {}
  /// As for a sink.
  virtual void probe() {}
  /// False if the other side drops messages while this source does not fetch. Such a source never holds its position.
  virtual bool can_wait() const { return true; }
};

/// What was posted to /in/connect/NAME of the admin port, by somebody who has logged in if the broker asks for that.
struct Call {
  std::string path;                                   ///< behind the name: empty, or "/..."
  std::map<std::string, std::string> query, headers;  ///< names of headers in small letters
  std::string body;
};
/// The call does not prove what the connector asks of it, such as a signature: 401.
struct Unproven : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// One direction of a family.
struct Driver {
  std::string_view family, about;
  std::span<const Option> options;
  /// One of the two. They connect and log in, and change nothing over there.
  std::unique_ptr<Sink> (*open_sink)(const Task& task) = nullptr;
  std::unique_ptr<Source> (*open_source)(const Task& task, std::string_view position) = nullptr;
  /// What a schema cannot say: the name of an option and what is wrong with it, or nothing. Asks nobody.
  std::optional<std::pair<std::string, std::string>> (*check)(const Options& options) = nullptr;
  /// In the place of the two above, for a source that is called. It is answered when the items are durable, or with 400
  /// when this throws Refused.
  std::vector<Item> (*take_call)(const Task& task, const Call& call) = nullptr;
  /// Of a sink: it knows a batch that comes again by its content. So a repeated batch ends where it ended before.
  bool repeats_exactly = false;
  /// Of a sink that cannot delete: a tombstone that it rejects is skipped, and is no dead letter.
  bool skips_tombstones = false;
  /// Throws Unavailable if this node lacks something that the driver needs, such as a folder or a library. It neither
  /// connects nor changes anything.
  void (*check_node)(const Options& options) = nullptr;
  /// Of a sink whose writes take effect only with Sink::commit. One transaction has the batches of several partitions.
  /// After a failure all of them are written again, so the target must know which offsets it has.
  bool is_transactional = false;
  /// Whether these options keep data in this node's data directory, which a cluster does not allow.
  bool (*is_node_local)(const Options& options) = nullptr;
  /// A database lists here, with blanks between them, the schemes of its option `url` (database/server_url.hpp).
  std::string_view url_schemes = {};
};

inline constexpr const char* kNodeLocalInCluster =
    "a cluster requires an object store, or a directory that all nodes share in `extensions.connect.files`";

/// A name that people search for: a driver with other usual settings.
struct Preset {
  enum class Tried : std::uint8_t { itself, stand_in };
  std::string_view name, about;
  const Driver* driver;
  /// May be of the runtime's options too, such as `batch.count`. In "{{option}}" they name one of `more`.
  std::vector<std::pair<std::string_view, std::string_view>> usual;
  std::vector<Option> more;
  Tried tried;
  std::string_view tried_with;  ///< the server that its example's test runs
};

}  // namespace braid::connect
