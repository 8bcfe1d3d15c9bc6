// Braid, Apache-2.0.
//
// A line in which users take turns, each with so much waiting and no more: who sends many requests that take long waits
// for its own.
#pragma once

#include <deque>
#include <map>
#include <string>

namespace braid {

/// An Item has `bytes`.
template <class Item>
class Turns {
 public:
  static constexpr std::size_t kBytesOfUser = 64 << 20;

  bool empty() const { return lines_.empty(); }
  bool is_full(const std::string& user) const {
    const auto line = lines_.find(user);
    return line != lines_.end() && line->second.bytes > kBytesOfUser;
  }

  void push(const std::string& user, Item item) {
    Line& line = lines_[user];
    line.bytes += item.bytes;
    line.items.push_back(std::move(item));
  }

  /// Not when it is empty.
  Item pop() {
    auto line = lines_.upper_bound(last_user_);
    if (line == lines_.end()) line = lines_.begin();
    last_user_ = line->first;
    Item item = std::move(line->second.items.front());
    line->second.items.pop_front();
    line->second.bytes -= item.bytes;
    if (line->second.items.empty()) lines_.erase(line);
    return item;
  }

 private:
  struct Line {
    std::deque<Item> items;
    std::size_t bytes = 0;
  };
  std::map<std::string, Line> lines_;
  std::string last_user_;
};

}  // namespace braid
