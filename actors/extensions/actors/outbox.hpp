// Braid, Apache-2.0.
//
// The letters that a shard's actors have sent and that have not arrived yet. They are part of the shard's state, so
// they are committed with the turn that has sent them. Each destination has a lane, whose letters are numbered.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/extensions/actors/letter.hpp"

namespace braid {

class LetterOutbox {
 public:
  static constexpr std::size_t kPublications = 0, kBrokerRequests = 1, kFirstShard = 2;

  /// Consecutive letters of one lane.
  struct Parcel {
    std::uint64_t first = 0, count = 0;
    std::string letters = {};
  };

  LetterOutbox(const ext::Shard::State& state, std::size_t shards);
  std::size_t lanes() const { return lanes_.size(); }
  std::size_t bytes() const;

  // A turn stages its letters, and then keeps or drops all of them.
  void stage(std::size_t lane, const Letter& letter);
  std::size_t staged_bytes() const { return staged_letters_.size(); }
  /// Whether no lane with a staged letter has more than `most_bytes` already.
  bool has_room_for_staged(std::size_t most_bytes) const;
  void keep_staged();
  void drop_staged();

  /// Writes the letters that were kept, and deletes those that have arrived.
  void write(ext::Transaction& transaction);
  void conclude(bool is_committed);

  /// Returns the first committed letters that have not arrived.
  std::optional<Parcel> next_parcel(std::size_t lane) const;
  void note_arrived(std::size_t lane, const Parcel& parcel);

 private:
  struct Lane {
    std::size_t committed_bytes = 0, kept_bytes = 0;
    std::vector<Parcel> kept;
    std::uint64_t arrived = 0;  ///< All letters before this number have arrived.
    bool has_arrived_letters = false;
  };
  struct Staged {
    std::size_t lane, bytes;
  };

  void delete_arrived(std::size_t number, ext::Transaction& transaction);

  const ext::Shard::State& state_;
  std::vector<Lane> lanes_;
  std::vector<Staged> staged_;
  std::string staged_letters_;
};

}  // namespace braid
