// Braid, Apache-2.0.
//
// Reading a journal that has references (objects/ahead_object.hpp): the objects that they name are mostly still in
// memory, and else are fetched side by side.
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {
namespace {

constexpr std::uint64_t kResolvedAtOnceBytes = 2u << 20, kFetchedAtOnceBytes = 16u << 20;
constexpr std::size_t kFetchedAtOnce = 16;
/// A reference has about a hundred.
constexpr std::uint32_t kReferencesAtOnceBytes = 64u << 10;

struct Resolving {
  struct Entry {
    Bytes batch;
    std::optional<objects::Reference> reference;
  };
  std::vector<Entry> entries;
  std::map<objects::SerialName, PartRef> objects;  ///< each is filled in by one thread
  std::atomic<std::size_t> missing = 1;

  /// As many as can be had, from the first on.
  ReadResult finish() const {
    ReadResult result;
    for (const auto& [batch, reference] : entries) {
      const PartRef object = reference ? objects.at(reference->name) : nullptr;
      if (reference && (!object || object->bytes.size() != reference->object_bytes)) break;
      const Bytes real = object ? object->bytes.slice(reference->position, reference->bytes) : batch;
      const auto header = read_batch_header(real);
      if (!header || header->size() != real.size() || header->base_offset != read_batch_header(batch)->base_offset)
        break;
      result.batches.push_back(real);
      result.bytes += real.size();
    }
    if (result.batches.empty() && !entries.empty()) result.error = Errc::storage_failed;
    return result;
  }
};

}  // namespace

void Tier::read_local(const ReadRequest& request, std::function<void(ReadResult)> reply) {
  ShardLog& local = services.log_of(logs_.at(request.partition).shard);
  if (!has_references(request.partition)) return local.read(request, guard(std::move(reply)));
  ReadRequest smaller = request;
  smaller.max_bytes = std::min(request.max_bytes, kReferencesAtOnceBytes);
  smaller.at_least_one = true;
  local.read(smaller, guard([this, request, reply](const ReadResult& read) {
               read.error == Errc::none ? resolve(request, read, reply) : reply(read);
             }));
}

void Tier::resolve(const ReadRequest& request, const ReadResult& read, std::function<void(ReadResult)> reply) {
  const auto it = std::make_shared<Resolving>();
  const auto place = services.directory.find_partition(request.partition);
  std::vector<PartWish> wishes;
  std::uint64_t bytes = 0, wished_bytes = 0;
  const auto take = [&](const BatchHeader& header, const Bytes& batch) {
    const auto reference = objects::is_reference(header) ? objects::read_reference(batch) : std::nullopt;
    bytes += reference ? reference->bytes : batch.size();
    if (it->entries.empty() ? bytes > request.max_bytes && !request.at_least_one
                            : bytes > std::min<std::uint64_t>(request.max_bytes, kResolvedAtOnceBytes))
      return false;
    if (reference && !it->objects.contains(reference->name)) {
      if (wishes.size() == kFetchedAtOnce || wished_bytes >= kFetchedAtOnceBytes) return false;
      PartWish wish{{}, place ? place->topic->name : "", false, {}, reference};
      if (!(it->objects[reference->name] = archive_.cache.find(wish)))
        wishes.push_back(std::move(wish)), wished_bytes += reference->object_bytes;
    }
    it->entries.push_back({batch, reference});
    return true;
  };
  bool has_room = true;
  for (const Bytes& some : read.batches)
    for (BatchSequence each(some); has_room && each.next();) has_room = take(each.header(), each.batch());
  if (wishes.empty()) return reply(it->finish());
  const Then back = from_outside([it, reply] { reply(it->finish()); });
  it->missing = wishes.size();
  for (const PartWish& wish : wishes)
    archive_.cache.load(wish, [it, back, &object = it->objects.at(wish.ahead->name)](PartRef part) {
      object = std::move(part);
      if (--it->missing == 0) back();
    });
}

void Tier::narrow_ahead_end(PartitionId partition, Offset from, Offset found) {
  Log& log = logs_.at(partition);
  const Offset limit = ahead_end(partition, log);
  log.is_marking = from < limit;
  if (!log.is_marking) {
    log.ahead_end = found;
    log.is_ahead_end_exact = true;
    return;
  }
  const auto go_on = [this, partition, from, found, epoch = epoch_of(log)](const ReadResult& got) {
    if (epoch->has_ended()) return;
    Offset next = got.error == Errc::damaged ? got.readable_from : from, last = found;
    if (got.error == Errc::none && got.batches.empty()) next = Offset{INT64_MAX};
    for (const Bytes& some : got.batches)
      for (BatchSequence each(some); each.next();) {
        next = each.header().next_offset();
        if (objects::is_reference(each.header())) last = next;
      }
    if (next > from)
      return later(0, [this, partition, next, last, epoch] {
        if (!epoch->has_ended()) narrow_ahead_end(partition, next, last);
      });
    logs_.at(partition).is_marking = false;  // the next sweep begins anew
  };
  services.log_of(log.shard).read({partition, from, limit, kReferencesAtOnceBytes}, guard(go_on));
}

std::uint32_t Tier::forgettings(PartitionId partition) const {
  const Log* log = find_log(partition);
  const TransactionIndex* transactions = log ? services.log_of(log->shard).transactions(partition) : nullptr;
  return transactions ? transactions->forgettings() : 0;
}

void Tier::read_referred(const ReadRequest& request, std::function<void(ColdBatches)> reply) {
  if (request.from >= request.limit) return reply({});
  read_local(request, [this, request, reply, before = forgettings(request.partition)](const ReadResult& got) {
    const Log* log = find_log(request.partition);
    if (!log || before != forgettings(request.partition) || local_start(request.partition, *log) > request.from)
      return reply({.go_on_from = request.from});
    if (got.error == Errc::damaged && got.readable_from > request.from) return reply({.go_on_from = got.readable_from});
    if (got.error != Errc::none) return later(kPauseAfterFailureMs, [reply] { reply({Errc::storage_failed}); });
    // Copied: readers must not keep whole objects that the cache has let go of.
    ByteWriter batches(got.bytes);
    for (const Bytes& bytes : got.batches) batches.raw(bytes);
    ColdBatches cold{.batches = batches.finish()};
    const TransactionIndex* transactions = services.log_of(log->shard).transactions(request.partition);
    std::map<std::pair<ProducerId, Offset>, AbortedTransaction> found;
    for (BatchSequence each(cold.batches); transactions && each.next();)
      if (const auto it = transactions->find_aborted(each.header())) found[{it->producer, it->marker}] = *it;
    for (const auto& [order, aborted] : found) cold.aborted.push_back(aborted);
    reply(std::move(cold));
  });
}

void Tier::answer(ShardId shard, const ReadReferences& request, const Answer& reply) {
  using References = decltype(ReferencesRead::references);
  const auto then = [reply](References references) { reply(TierReply{ReferencesRead{std::move(references)}}); };
  if (services.find_shard(request.partition) != shard) return then({});
  ShardLog& local = services.log_of(shard);
  local.read({request.partition, request.from, local.committed_end(request.partition), kReferencesAtOnceBytes},
             guard([then](const ReadResult& read) {
               References references;
               for (const Bytes& some : read.batches)
                 for (BatchSequence each(some); each.next();) {
                   if (each.header().is_control() && !references.empty()) continue;
                   const auto it =
                       objects::is_reference(each.header()) ? objects::read_reference(each.batch()) : std::nullopt;
                   if (!it) return then(std::move(references));
                   references.emplace_back(each.header().next_offset(), *it);
                 }
               then(std::move(references));
             }));
}

}  // namespace braid::tier
