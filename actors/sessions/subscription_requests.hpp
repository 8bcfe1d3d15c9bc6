// Braid, Apache-2.0.
//
// The lines of a SUBSCRIBE or UNSUBSCRIBE by the actor that has them, and no more at once than hold up its loop for a
// moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace braid::mqtt {

/// `Line` is what of a line has to be known when the answer comes; `receivers` are numbered from 0.
template <class Request, class Line = std::size_t>
class SubscriptionRequests {
 public:
  struct Part {
    std::size_t receiver = 0;
    std::vector<Line> lines;
    Request request;
  };
  explicit SubscriptionRequests(std::size_t receivers) : latest_(receivers, SIZE_MAX) {}

  Request& add(Line line, std::size_t receiver) {
    std::size_t& latest = latest_[receiver];
    if (latest == SIZE_MAX || parts_[latest].lines.size() == kMostLines) {
      latest = parts_.size();
      parts_.push_back({receiver, {}, {}});
    }
    parts_[latest].lines.push_back(std::move(line));
    return parts_[latest].request;
  }
  std::vector<Part>& parts() { return parts_; }

 private:
  static constexpr std::size_t kMostLines = 100;
  std::vector<std::size_t> latest_;  ///< by receiver
  std::vector<Part> parts_;
};

}  // namespace braid::mqtt
