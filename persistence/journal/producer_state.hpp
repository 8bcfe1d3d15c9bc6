// Braid, Apache-2.0.
//
// What a partition remembers of its idempotent producers: per producer id the epoch and the last five batches, so that
// a retried batch gets the offset of the first try and a gap is noticed (Kafka's idempotence, five because clients keep
// at most five requests in flight). Rebuilt from batch headers at recovery.
//
// There may be very many. They are kept in trees, which never grow all at once: by id, so that a walk can go on where
// it was in an earlier turn, and by last use and last offset, so that what is to be forgotten is found without a walk.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "model/errors.hpp"
#include "model/ids.hpp"
#include "persistence/journal/transaction_index.hpp"

namespace braid {

struct ProducerBatch {
  std::int32_t first_sequence = -1;
  std::int32_t last_sequence = -1;
  Offset base_offset{-1};
  Offset last_offset{-1};
  Timestamp timestamp{-1};  ///< the batch's maximum timestamp
};

class ProducerStates {
 public:
  /// So many are forgotten or encoded in less than a millisecond.
  static constexpr std::size_t kSlice = 1000;
  /// Of one producer, with its place in each tree.
  static constexpr std::size_t kBytesEach = 352;

  struct Verdict {
    Errc error = Errc::none;  ///< none, out_of_order_sequence, invalid_producer_epoch
    bool duplicate = false;   ///< appended before; `original` says where
    ProducerBatch original{};
  };
  /// Judges a batch before it is appended. Sequences wrap from 2^31-1 to 0. An unknown producer may begin anywhere;
  /// a new epoch begins at 0.
  Verdict check(ProducerId, ProducerEpoch, std::int32_t first_sequence, std::int32_t last_sequence) const;
  /// Notes a batch that was appended. `now` is when, in recovery too: idle producers expire by it. -1 if not known.
  void appended(ProducerId, ProducerEpoch, ProducerBatch, Timestamp now);
  /// The same for any batch with a producer, which lies at `base_offset`: of a transaction, or its marker, too.
  void appended(const BatchHeader& header, const Bytes& batch, Offset base_offset, Timestamp now);
  /// Forgets batches at or behind `end`: they failed or were replaced.
  void truncate(Offset end);
  /// Forgets producers that have been idle for longer than `idle_ms` and have no transaction open. After a restart it
  /// may not be known when one was used; its time begins with the first call then. Returns with how many it has done
  /// either; if that is `most`, there may be more.
  std::size_t expire(Timestamp now, std::int64_t idle_ms, std::size_t most = kSlice);
  /// When there are more, forgets the ones idle longest: a part of all, and no more than a slice.
  void keep_at_most(std::size_t count);

  struct Producer {
    ProducerEpoch epoch{-1};
    std::uint8_t count = 0;  ///< valid entries, oldest first
    std::array<ProducerBatch, 5> batches{};
    Timestamp last_used{-1};
  };
  const std::map<ProducerId, Producer>& all() const { return producers_; }  ///< ids below 0: unread_batches.hpp
  /// Where the newest batch of each ends, ascending; -1 if it has none.
  const std::set<std::pair<Offset, ProducerId>>& newest_offsets() const { return newest_; }
  void restore(ProducerId id, const Producer& producer);
  bool empty() const { return producers_.empty() && transactions_.empty(); }
  /// They stay when their producers are forgotten.
  TransactionIndex& transactions() { return transactions_; }
  const TransactionIndex& transactions() const { return transactions_; }

 private:
  using Uses = std::set<std::pair<Timestamp, ProducerId>>;

  Producer& find_or_insert(ProducerId);
  void set_last_used(ProducerId, Producer&, Timestamp);
  /// Returns the next.
  Uses::iterator forget(Uses::iterator);

  std::map<ProducerId, Producer> producers_;
  Uses uses_;                                       ///< the last of each
  std::set<std::pair<Offset, ProducerId>> newest_;  ///< the last offset of each; -1 if it has no batch
  TransactionIndex transactions_;
};

}  // namespace braid
