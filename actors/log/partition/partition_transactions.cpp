// Braid, Apache-2.0.
//
// What transactions mean to a partition. Their batches are appended like all others; but who reads committed records
// only is held back at the first one that is still open, and is told which were aborted, and subscribers get a
// transaction when it is committed, from the log. Who may write is the coordinator's to know (actors/transactions/).
#include <algorithm>

#include "actors/log/partition/partition.hpp"

#include "model/portion.hpp"

namespace braid {

namespace {
/// A thousand small batches, each a message to some routers.
constexpr std::uint32_t kPublishedAtOnceBytes = 128u << 10;
}  // namespace

const char* Partition::transaction_refuses(const BatchHeader& header, Errc& error) {
  if (header.is_control()) return nullptr;
  const TransactionIndex& transactions = log_.producers(placement_.id).transactions();
  const bool is_open = transactions.open_from(header.producer_id).has_value();
  if (!header.is_transactional() && is_open) {
    error = Errc::invalid_record;
    return "the producer has a transaction open, and the batch is not part of it";
  }
  if (header.is_transactional() && !is_open && transactions.aborted_count() >= TransactionIndex::kMostAborted) {
    error = Errc::overloaded;
    return "the partition has too many aborted transactions, and is erasing them";
  }
  return nullptr;
}

void Partition::find_first_unstable() {
  TransactionIndex* transactions = log_.transactions(placement_.id);
  if (transactions) transactions->settle(high_watermark_);
  first_unstable_ = transactions ? transactions->first_unstable() : std::nullopt;
}

/// Retention does not wait for transactions.
Offset Partition::stable_before(Offset unstable) const {
  return std::clamp(unstable, log_start(), high_watermark_);
}

std::uint32_t Partition::forgettings() {
  const TransactionIndex* transactions = log_.transactions(placement_.id);
  return transactions ? transactions->forgettings() : 0;
}

/// By the batches and not by their range: what was erased may be remembered again after a restart, while its marker has
/// gone too, and a consumer that was told of it would take the producer's next transaction for aborted.
std::vector<AbortedTransaction> Partition::find_aborted(const std::vector<Bytes>& batches) {
  std::vector<AbortedTransaction> found;
  const TransactionIndex* transactions = log_.transactions(placement_.id);
  if (!transactions || transactions->aborted_count() == 0) return found;
  for (const Bytes& bytes : batches)
    for (BatchSequence each(bytes); each.next();)
      if (const auto aborted = transactions->find_aborted(each.header());
          aborted && (found.empty() || found.back() != aborted))
        found.push_back(*aborted);
  std::sort(found.begin(), found.end(), [](const AbortedTransaction& a, const AbortedTransaction& b) {
    return std::pair(a.producer, a.marker) < std::pair(b.producer, b.marker);
  });
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

caf::result<Appended> Partition::publish_committed(const PublishCommitted& request) {
  ++uses_;
  if (request.sender && request.sender->is_over())
    return Appended{Errc::not_leader, Offset{-1}, Timestamp{-1}, log_start(), {}, {}};
  const TransactionIndex* transactions = log_.transactions(placement_.id);
  const auto first = transactions ? transactions->open_from(request.producer) : std::nullopt;
  if (!first) return Appended{};
  if (is_routing_late()) return Appended{Errc::overloaded, Offset{-1}, Timestamp{-1}, log_start(), {}, {}};
  const Offset from = std::max({*first, request.from, log_start()});
  // Not the log's end, which others may move faster than this reads.
  Offset end = high_watermark_;
  const auto& producers = log_.producers(placement_.id).all();
  if (const auto known = producers.find(request.producer); known != producers.end() && known->second.count > 0)
    end = std::min(end, Offset(known->second.batches[known->second.count - 1u].last_offset.value + 1));
  if (from >= end) return Appended{};
  auto promise = std::make_shared<Promise<Appended>>(this);
  auto later = promise->later();
  ++reading_;
  read_anywhere(
      {.partition = placement_.id, .from = from, .limit = end, .max_bytes = portion(kPublishedAtOnceBytes, 128)},
      guard([this, promise, producer = request.producer, end](const ReadResult& read) {
        --reading_;
        route_committed(producer, end, read, *promise);
      }));
  return later;
}

void Partition::route_committed(ProducerId producer, Offset end, const ReadResult& read, Promise<Appended>& promise) {
  Appended answer;
  // What is damaged is lost for all who read, and the journal has said so.
  if (read.error == Errc::damaged)
    answer.base_offset = read.readable_from;
  else
    answer.error = read.error;
  const std::uint64_t token = local_routing_.draw_token();
  AppendBatch committed;
  std::size_t routing = 0;
  for (const Bytes& bytes : read.batches)
    for (BatchSequence batches(bytes); batches.next();) {
      const BatchHeader& header = batches.header();
      answer.base_offset = header.next_offset() < end ? header.next_offset() : Offset{-1};
      if (header.producer_id != producer || !header.is_transactional() || header.is_control()) continue;
      committed.batch = batches.batch();
      // Whether or not sessions store anything: their answers keep a large transaction from flooding the routers.
      routing += begin_routing(token, committed, header.base_offset, {.awaits_routers = true});
    }
  if (routing == 0) return promise.deliver(answer);
  storing_.emplace(token, Storing{std::move(promise), answer, routing});
}

}  // namespace braid
