// Braid, Apache-2.0.
//
// What a driver has to tell the operator, on its way from the task's thread to the loop.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace braid::connect {

struct Notices {
  /// Each list keeps this many entries at most, since a publisher chooses the names of fields.
  static constexpr std::size_t kMostKept = 20;

  std::vector<std::string> gaps = {};
  std::set<std::string> warnings = {};
  /// The names of some fields, and the number of all their values.
  struct Fields {
    std::set<std::string, std::less<>> names = {};
    std::int64_t values = 0;
  };
  Fields ignored = {}, overflowed = {};
};

class NoticeBox {
 public:
  void add_gap(std::string text);
  void add_warning(std::string text);
  void add_field(Notices::Fields Notices::*kind, std::string_view name);

  /// Whether a gap or a warning is waiting.
  bool has_news() const;
  Notices take();

 private:
  mutable std::mutex mutex_;
  Notices notices_;
};

}  // namespace braid::connect
