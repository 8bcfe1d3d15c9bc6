// Braid, Apache-2.0.
//
// Collects the newest record of each key in a backlog, so that a sender can send these first.
#pragma once

#include <map>
#include <string>

#include "actors/links/batches.hpp"

namespace braid::links {

class LatestValues {
 public:
  /// When the values have this size, records with further keys are ignored.
  static constexpr std::size_t kMaxBytes = 4 << 20;

  /// Takes an uncompressed batch that follows the earlier ones.
  void add(const Bytes& plain);
  /// Removes some values, and returns them as an uncompressed batch of about `max_bytes`.
  Bytes take_batch(std::size_t max_bytes);

  bool empty() const { return values_.empty(); }
  std::size_t bytes() const { return bytes_; }

 private:
  std::map<std::string, Bytes, std::less<>> values_;  ///< Each is a batch of one record.
  std::size_t bytes_ = 0;
};

}  // namespace braid::links
