// Braid, Apache-2.0.
//
// Keeps control characters from a terminal. Commands print what publishers have sent, and an escape sequence in that
// could rewrite the screen, set the clipboard, or type a command. Output to a file or a pipe stays exact.
#pragma once

#include <ostream>
#include <streambuf>

namespace braid::cli {

/// While it exists, the stream shows each control character other than a line break or a tab as '?'.
class TerminalFilter final : public std::streambuf {
 public:
  explicit TerminalFilter(std::ostream& stream) : stream_(stream), target_(stream.rdbuf(this)) {}
  ~TerminalFilter() override { stream_.rdbuf(target_); }
  TerminalFilter(const TerminalFilter&) = delete;
  TerminalFilter& operator=(const TerminalFilter&) = delete;

 private:
  int_type overflow(int_type byte) override {
    if (byte == traits_type::eof()) return 0;
    // In UTF-8, the controls U+0080 to U+009F begin with the byte 0xC2.
    const bool is_control = (byte < ' ' && byte != '\n' && byte != '\t') || byte == 0x7f ||
                            (previous_ == 0xc2 && byte >= 0x80 && byte <= 0x9f);
    previous_ = byte;
    return target_->sputc(is_control ? '?' : traits_type::to_char_type(byte));
  }
  int sync() override { return target_->pubsync(); }

  std::ostream& stream_;
  std::streambuf* const target_;
  int_type previous_ = 0;
};

}  // namespace braid::cli
