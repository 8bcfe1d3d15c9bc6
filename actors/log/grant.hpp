// Braid, Apache-2.0.
//
// Which records of one topic somebody may read or write: all, some, or none. `RecordAcls` computes it from the ACLs.
// It does not change, so any thread may use it, and its holder asks for a new one when the ACLs have changed.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "model/batch_walker.hpp"

namespace braid {

class Grant {
 public:
  using Filter = std::function<bool(std::optional<std::string_view> key, HeaderReader headers)>;

  /// The whole topic.
  Grant() = default;
  explicit Grant(Filter filter) : filter_(std::make_shared<const Filter>(std::move(filter))) {}
  static Grant nothing() {
    Grant none([](std::optional<std::string_view>, HeaderReader) { return false; });
    none.is_empty_ = true;
    return none;
  }

  explicit operator bool() const { return !is_empty_; }
  bool is_whole() const { return !filter_; }
  bool allows(const RawRecord& record) const {
    return !filter_ || (*filter_)(record.key, HeaderReader(record.header_bytes, record.header_count));
  }

 private:
  std::shared_ptr<const Filter> filter_;
  bool is_empty_ = false;
};

}  // namespace braid
