// Braid, Apache-2.0.
#pragma once

#include <map>
#include <string>

#include "model/result.hpp"

namespace braid::cli {

/// Reads a file as `java.util.Properties.load` does: in ISO-8859-1, with escapes and continued lines. The error names
/// a line.
Result<std::map<std::string, std::string>, std::string> read_java_properties(std::string_view bytes);

}  // namespace braid::cli
