// Braid, Apache-2.0.
//
// An object store, as little of it as all kinds have. Every call blocks, may come from any thread, and is one try.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "config/settings.hpp"
#include "model/bytes.hpp"
#include "model/result.hpp"

namespace braid::objects {

struct StoreError {
  std::string text;      ///< part of a sentence, without secrets
  bool is_lost = false;  ///< the store has answered, and the object is not there or not what it was
};
template <class T>
using StoreResult = Result<T, StoreError>;

struct ListedObject {
  std::string key;
  std::uint64_t bytes = 0;
};

/// Where a store has no atomic write, an object has this behind its key until it is whole.
inline constexpr std::string_view kUnfinished = ".part";

/// Keys are plain names with '/' between them, below the store's prefix. A key is only ever given one content.
class Store {
 public:
  virtual ~Store() = default;

  /// The parts behind each other; durable when it returns, and never seen in half. After an error it may be there
  /// all the same, or come later.
  virtual Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) = 0;
  /// Exactly `length` bytes, 1 at least.
  virtual StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) = 0;
  /// With what an unfinished `put` has left. What is not there is no error.
  virtual Outcome<StoreError> remove(const std::string& key) = 0;
  /// All below `folder`, which is empty or ends with '/', in no order.
  virtual StoreResult<std::vector<ListedObject>> list(const std::string& folder) = 0;
};

/// A store in which a write can decide between competing writers.
class CommitStore : public Store {
 public:
  /// Reads a whole object of unknown size.
  virtual StoreResult<Bytes> read(const std::string& key) = 0;
  /// Like `put`, but returns false and changes nothing if the key exists.
  virtual StoreResult<bool> put_new(const std::string& key, std::span<const Bytes> parts) = 0;
};

struct Patience {
  std::int64_t timeout_ms;            ///< without progress
  const std::atomic<bool>* stopping;  ///< ends requests within a second
  bool is_for_whole = false;          ///< the time is for a whole request, with progress or without
};

struct HttpTls {
  std::string ca = {}, certificate = {}, key = {};  ///< files of PEM
  bool is_verified = true;
};

/// What a connector asks of a store beyond its setting.
struct StoreExtras {
  HttpTls tls = {};
  bool replaces = false;  ///< a key may be given another content, and has the last one
  /// Reads a file that the setting names, or says why not. Without it, any file is read, also for `${file:PATH}`.
  std::function<StoreResult<std::string>(const std::string& path)> read_file = {};
};

/// Asks the store nothing yet.
std::unique_ptr<Store> open_store(const StoreSetting& setting, Patience patience, StoreExtras extras = {});

/// Google ignores `If-None-Match` on a write. It takes its own condition only in a request without `x-amz-` headers.
bool is_at_google(std::string_view url);

// What that chooses from.
std::unique_ptr<CommitStore> open_bucket(const StoreSetting& setting, Patience patience, const StoreExtras& extras);
std::unique_ptr<CommitStore> open_webhdfs(const StoreSetting& setting, Patience patience, const StoreExtras& extras);
std::unique_ptr<Store> open_directory(const StoreSetting& setting);
std::unique_ptr<Store> with_time_out(std::unique_ptr<Store> store, Patience patience);

}  // namespace braid::objects
