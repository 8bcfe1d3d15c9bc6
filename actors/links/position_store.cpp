// Braid, Apache-2.0.
#include "actors/links/position_store.hpp"

#include <algorithm>

#include "actors/extensions/shard.hpp"
#include "actors/federation/requests.hpp"
#include "model/byte_io.hpp"

namespace braid::links {
namespace {

/// A transaction takes further requests until it has this much.
constexpr std::size_t kEnoughTransactionBytes = 2 << 20, kEnoughTransactionEntries = 500;
/// Topics come and go, so a scope may hold more positions than a link has streams.
constexpr std::size_t kMaxPositionsOfScope = 2 * kMaxStreams;
constexpr char kPositionKey = 'P';

std::string encode_request(const std::string& scope, const std::vector<StoreEntry>& entries) {
  ByteWriter out;
  out.sized(scope);
  for (const StoreEntry& entry : entries) {
    out.sized(entry.key);
    out.u8(entry.value ? 1 : 0);
    if (!entry.value) continue;
    out.sized(*entry.value);
    out.zigzag64(entry.serial);
    out.varint(entry.batches.size());
    for (const PlacedBatch& each : entry.batches) {
      out.raw(each.topic.bytes.data(), each.topic.bytes.size());
      out.zigzag32(each.partition);
      out.sized(each.batch.view());
    }
  }
  return std::string(out.view());
}

StoreEntry read_entry(ByteReader& in) {
  StoreEntry entry{std::string(in.take_sized())};
  if (in.u8() == 0) return entry;
  entry.value = in.take_sized();
  entry.serial = in.zigzag64();
  for (std::uint32_t left = in.varint32(); left > 0 && !in.failed(); --left) {
    PlacedBatch& each = entry.batches.emplace_back();
    std::ranges::copy(in.take_view(each.topic.bytes.size()), each.topic.bytes.begin());
    each.partition = in.zigzag32();
    each.batch = Bytes::copy(in.take_sized());
  }
  return entry;
}

/// A stored value is its serial number and then its content.
StoreResult split_stored(const std::optional<std::string>& stored) {
  if (!stored) return {};
  ByteReader in(Bytes::literal(*stored));
  const std::int64_t serial = in.i64();
  return {{}, serial, std::string(in.take_view(in.remaining()))};
}

std::string join_stored(std::int64_t serial, const std::string& value) {
  ByteWriter out(sizeof serial + value.size());
  out.i64(serial);
  out.raw(value);
  return std::string(out.view());
}

}  // namespace

void store(LogServices& services, const std::string& scope, const std::vector<StoreEntry>& entries,
           std::function<void(std::vector<StoreResult>)> done) {
  federation::ask_shard(services, federation::selector_of(scope), kStorePath, encode_request(scope, entries),
                        [count = entries.size(), done = std::move(done)](const ext::Response& response) {
                          std::vector<StoreResult> results(count);
                          ByteReader in(Bytes::literal(response.body));
                          for (StoreResult& each : results) {
                            if (response.status == 200)
                              each = {std::string(in.take_sized()), in.zigzag64(), std::string(in.take_sized())};
                            if (response.status != 200) each.error = response.body.substr(0, response.body.find('\n'));
                            if (each.error.empty() && (response.status != 200 || in.failed()))
                              each.error = "the store has failed";
                          }
                          done(std::move(results));
                        });
}

void PositionStore::take_request(const std::string& body, Respond respond) {
  ByteReader in(Bytes::literal(body));
  Request request{std::string(in.take_sized()), {}, body.size(), std::move(respond)};
  while (in.remaining() != 0) request.entries.push_back(read_entry(in));
  if (in.failed()) return request.respond({400, "the request to store records is malformed"});
  waiting_.push_back(std::move(request));
  if (!is_committing_) commit_waiting();
}

void PositionStore::commit_waiting() {
  is_committing_ = true;
  const auto fill = [this](ext::Transaction& transaction) {
    std::size_t bytes = 0, entries = 0;
    for (; !waiting_.empty() && bytes < kEnoughTransactionBytes && entries < kEnoughTransactionEntries;
         waiting_.pop_front()) {
      Request& request = committing_.emplace_back(std::move(waiting_.front()));
      bytes += request.bytes;
      entries += request.entries.size();
      apply(transaction, request);
    }
  };
  shard_.commit(fill, [this](const ext::Status& status) {
    for (Request& each : std::exchange(committing_, {}))
      each.respond(status ? ext::Response{200, std::move(each.answer)} : ext::Response{503, status.text});
    is_committing_ = false;
    if (!waiting_.empty()) commit_waiting();
  });
}

void PositionStore::apply(ext::Transaction& transaction, Request& request) const {
  const auto is_placeable = [this](const PlacedBatch& batch) {
    const TopicRef topic = directory_.find(batch.topic);
    return topic && topic->partition(PartitionIndex{batch.partition});
  };
  std::optional<std::size_t> positions;
  ByteWriter answer;
  for (StoreEntry& entry : request.entries) {
    const std::string key = kPositionKey + request.scope + entry.key;
    StoreResult result = split_stored(transaction.get(key));
    if (entry.value) {
      result.value.clear();
      if (result.serial == 0 && !positions) positions = keys_of(request.scope).size();
      if (entry.serial != result.serial && entry.serial != StoreEntry::kAnySerial)
        result.error = "the position has changed meanwhile";
      else if (!std::ranges::all_of(entry.batches, is_placeable))
        result.error = "the target topic was deleted";
      else if (result.serial == 0 && ++*positions > kMaxPositionsOfScope)
        result.error = "the receiver holds too many positions for this link; use another name for the site or link";
    }
    if (entry.value && result.error.empty()) {
      transaction.put(key, join_stored(++result.serial, *entry.value));
      for (PlacedBatch& each : entry.batches)
        BatchTransaction::of(transaction)
            .append_batch(directory_.find(each.topic), each.partition, std::move(each.batch));
    }
    answer.sized(result.error);
    answer.zigzag64(result.serial);
    answer.sized(result.value);
  }
  request.answer = answer.view();
}

std::vector<std::string> PositionStore::keys_of(const std::string& scope) const {
  const std::string prefix = kPositionKey + scope;
  std::vector<std::string> keys;
  for (auto at = shard_.state().lower_bound(prefix); at != shard_.state().end() && at->first.starts_with(prefix); ++at)
    keys.push_back(at->first);
  return keys;
}

void PositionStore::erase_scope(ext::Transaction& transaction, const std::string& scope) const {
  for (std::string& key : keys_of(scope)) transaction.put(std::move(key), std::nullopt);
}

}  // namespace braid::links
