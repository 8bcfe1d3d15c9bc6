// Braid, Apache-2.0.
//
// The walk over a writer's and a reader's types side by side, as Avro and JSON Schema both need it. Types may contain
// themselves, so a pair counts as fitting while it is looked at; when it turns out not to, all that was concluded
// meanwhile is forgotten. Where the reader has alternatives, each is tried without a word.
#pragma once

#include <set>
#include <utility>

#include "schemas/schema.hpp"

namespace braid::schemas {

class Comparison {
 public:
  explicit Comparison(Work& work) : work_(work) {}
  Breaks take_breaks() { return std::move(breaks_); }

 protected:
  /// Runs `look`, which reports what it finds, unless the pair is known to fit.
  template <class Look>
  void compare_once(const void* writer, const void* reader, Look look) {
    work_.spend(10);
    if (has_enough() || !fitting_.emplace(writer, reader).second) return;
    const std::size_t known = order_.size(), found = found_;
    order_.emplace_back(writer, reader);
    Work::check_depth(++depth_);
    look();
    --depth_;
    for (; found_ != found && order_.size() > known; order_.pop_back()) fitting_.erase(order_.back());
  }

  /// Whether `look` finds nothing.
  template <class Look>
  bool passes(Look look) {
    const std::size_t found = std::exchange(found_, 0);
    const bool trying = std::exchange(trying_, true);
    look();
    trying_ = trying;
    return std::exchange(found_, found) == 0;
  }

  /// Runs `look` one step further along the path; `step` outlives the call.
  template <class Look>
  void within(std::string_view step, Look look) {
    path_.push_back(step);
    look();
    path_.pop_back();
  }

  void report(std::string_view kind, std::string what) {
    work_.spend(5);
    if (has_enough()) return;
    ++found_;
    if (trying_) return;
    std::string path = "#";
    for (const std::string_view step : path_) path.append("/").append(step.substr(0, 100));
    breaks_.push_back({std::string(kind), path_.empty() ? "#/" : std::move(path), std::move(what)});
  }
  bool is_trying() const { return trying_; }

  Work& work_;

 private:
  using Pair = std::pair<const void*, const void*>;
  bool has_enough() const { return found_ >= (trying_ ? 1 : kMaxBreaks); }

  std::set<Pair> fitting_;
  std::vector<Pair> order_;  ///< the same, as they came
  std::vector<std::string_view> path_;
  Breaks breaks_;
  std::size_t found_ = 0, depth_ = 0;
  bool trying_ = false;
};

}  // namespace braid::schemas
