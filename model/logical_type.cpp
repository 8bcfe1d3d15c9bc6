// Braid, Apache-2.0.
#include "model/logical_type.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>

namespace braid {
namespace {

constexpr std::string_view kLogicalTypeNames[] = {"none",
                                                  "missing",
                                                  "bytes",
                                                  "decimal",
                                                  "not-finite",
                                                  "date",
                                                  "time-ms",
                                                  "time-us",
                                                  "timestamp-ms",
                                                  "timestamp-us",
                                                  "timestamp-ns",
                                                  "local-timestamp-ms",
                                                  "local-timestamp-us",
                                                  "local-timestamp-ns",
                                                  "timestamp-message",
                                                  "date-message",
                                                  "time-message",
                                                  "decimal-message",
                                                  "wrapper-message"};
static_assert(std::size(kLogicalTypeNames) == static_cast<std::size_t>(LogicalType::wrapper_message) + 1);

}  // namespace

void add_type_mark(std::string& marks, std::size_t offset, LogicalType type) {
  if (type == LogicalType::none) return;
  if (!marks.empty()) marks += ',';
  marks.append(std::to_string(offset)).append("=").append(kLogicalTypeNames[static_cast<std::size_t>(type)]);
}

void add_type_marks(std::string& marks, std::size_t offset, std::string_view inserted) {
  for (TypeMarkReader reader(inserted); reader.offset_ != SIZE_MAX; reader.advance())
    add_type_mark(marks, offset + reader.offset_, reader.type_);
}

void TypeMarkReader::advance() {
  const std::string_view mark = rest_.substr(0, rest_.find(','));
  rest_.remove_prefix(std::min(rest_.size(), mark.size() + 1));
  const std::size_t equals = mark.find('=');
  if (equals == std::string_view::npos ||
      std::from_chars(mark.data(), mark.data() + equals, offset_).ec != std::errc()) {
    offset_ = SIZE_MAX;
    return;
  }
  const auto* name = std::find(std::begin(kLogicalTypeNames), std::end(kLogicalTypeNames), mark.substr(equals + 1));
  type_ = name == std::end(kLogicalTypeNames) ? LogicalType::none : static_cast<LogicalType>(name - kLogicalTypeNames);
}

}  // namespace braid
