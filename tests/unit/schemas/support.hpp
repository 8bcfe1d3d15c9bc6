// Braid, Apache-2.0.
#pragma once

#include <algorithm>
#include <string>

#include "schemas/schema.hpp"

namespace braid::schemas::testing {

/// JSON and .proto files are written with ' here.
inline std::string text(std::string written) {
  std::replace(written.begin(), written.end(), '\'', '"');
  return written;
}

inline std::unique_ptr<Schema> parsed(Language language, const std::string& written,
                                      std::span<const Import> imports = {}) {
  Work work;
  return parse_schema(language, text(written), imports, work);
}

/// The kinds and places of the breaks, or the message of the refusal.
inline std::string breaks(Language language, const std::string& writer, const std::string& reader) {
  try {
    Work work(2'000'000);
    std::string all;
    for (const Break& one : parsed(language, reader)->breaks_reading(*parsed(language, writer), work))
      all += (all.empty() ? "" : ", ") + one.kind + ' ' + one.path;
    return all;
  } catch (const Refusal& refusal) {
    return refusal.message;
  }
}

inline std::string refusal_of(Language language, const std::string& written) {
  try {
    parsed(language, written);
    return "taken";
  } catch (const Refusal& refusal) {
    return refusal.message;
  }
}

inline std::string repeated(std::size_t count, const std::string& part) {
  std::string all;
  while (count-- > 0) all += part;
  return all;
}

struct Change {
  std::string writer, reader, breaks;
};

}  // namespace braid::schemas::testing
