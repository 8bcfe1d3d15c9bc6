// Braid, Apache-2.0.
#include "connect/runtime/notices.hpp"

#include <algorithm>
#include <utility>

namespace braid::connect {

void NoticeBox::add_gap(std::string text) {
  const std::lock_guard lock(mutex_);
  if (notices_.gaps.size() < Notices::kMostKept) notices_.gaps.push_back(std::move(text));
}

void NoticeBox::add_warning(std::string text) {
  const std::lock_guard lock(mutex_);
  if (notices_.warnings.size() < Notices::kMostKept) notices_.warnings.insert(std::move(text));
}

void NoticeBox::add_field(Notices::Fields Notices::*kind, std::string_view name) {
  constexpr std::size_t kLongestName = 64;
  name = name.substr(0, kLongestName);
  const std::lock_guard lock(mutex_);
  Notices::Fields& fields = notices_.*kind;
  ++fields.values;
  if (fields.names.size() == Notices::kMostKept || fields.names.contains(name)) return;
  std::string shown(name);
  std::ranges::replace_if(
      shown, [](unsigned char c) { return c < ' '; }, ' ');
  fields.names.insert(std::move(shown));
}

bool NoticeBox::has_news() const {
  const std::lock_guard lock(mutex_);
  return !notices_.gaps.empty() || !notices_.warnings.empty();
}

Notices NoticeBox::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(notices_, {});
}

}  // namespace braid::connect
