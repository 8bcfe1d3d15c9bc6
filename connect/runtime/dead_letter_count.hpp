// Braid, Apache-2.0.
//
// Counts the dead letters of a connector that have been neither replayed nor deleted. Offsets do not tell that, since
// the topic also has the ends of transactions, and perhaps the dead letters of others.
#pragma once

#include "connect/runtime/ground.hpp"

namespace braid::connect {

class DeadLetterCount : private Mortal {
 public:
  explicit DeadLetterCount(Ground& ground) : ground_(ground) {}

  /// It reads only what it has not counted yet, and for a second at most. An offset that is left counts as one.
  void count(const std::string& topic, const std::function<void(std::int64_t)>& done);

 private:
  struct Counted {
    std::int64_t end = 0, letters = 0;
  };
  using Ranges = std::map<std::int64_t, Counted>;  ///< By their first offsets.
  struct Round;

  void measure_partition(const std::shared_ptr<Round>& round, std::int32_t partition);
  void read_more(const std::shared_ptr<Round>& round, std::int32_t partition);
  void keep(Ranges& ranges, std::int64_t from, const ext::Fetched& fetched);
  void finish(Round& round);

  Ground& ground_;
  std::string topic_id_;
  /// How many of the letters that the connector has written here have been found. One shows only after its commit.
  std::int64_t found_ = 0;
  std::map<std::int32_t, Ranges> counted_;
};

}  // namespace braid::connect
