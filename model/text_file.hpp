// Braid, Apache-2.0.
//
// Reads the files that people write. A text file is UTF-8, with or without a byte order mark. Braid guesses no other
// encoding, because a wrong guess changes names and passwords without a word. Errors are reasons without the path.
#pragma once

#include <iosfwd>
#include <string>

#include "model/result.hpp"

namespace braid {

Result<std::string, std::string> read_bytes(std::istream& in, std::size_t max_bytes);
Result<std::string, std::string> read_file_bytes(const std::string& path, std::size_t max_bytes);

/// Returns the text without its byte order mark. The error names the first line that is not UTF-8.
Result<std::string, std::string> decode_text(std::string_view bytes);
Result<std::string, std::string> read_text_file(const std::string& path, std::size_t max_bytes);

/// Editors and `echo` end a file with a line break, which is no part of the value in it.
std::string without_final_line_breaks(std::string text);

}  // namespace braid
