// Braid, Apache-2.0.
//
// The one place that knows spdlog. It gets whole lines; what a line looks like is decided here.
#include "runtime/log.hpp"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <mutex>
#include <utility>

#include "model/utf8_character.hpp"
#include "runtime/line_output.hpp"
#include "runtime/log_control.hpp"

namespace braid::log {
namespace detail {
std::atomic<Level> threshold{Level::info};
}
namespace {

std::atomic<Format> output_format{Format::text};

spdlog::level::level_enum spdlog_level(Level level) {
  switch (level) {
    case Level::trace:
      return spdlog::level::trace;
    case Level::debug:
      return spdlog::level::debug;
    case Level::info:
      return spdlog::level::info;
    case Level::warning:
      return spdlog::level::warn;
    case Level::error:
      return spdlog::level::err;
    case Level::off:
      break;
  }
  return spdlog::level::off;
}

/// systemd says which stream is its journal's; a child that was given another one has the variable all the same.
bool is_read_by_journal() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct ::stat error_output {};
  return stream && ::fstat(STDERR_FILENO, &error_output) == 0 &&
         stream == fmt::format("{}:{}", error_output.st_dev, error_output.st_ino);
}

/// The journal has times of its own, and takes a line's priority (that of syslog) off its front.
class JournalPriority final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& line, const std::tm&, spdlog::memory_buf_t& to) override {
    fmt::format_to(std::back_inserter(to), "<{}>", "776432"[line.level]);
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<JournalPriority>(); }
};

std::string line_in(Format format, std::string_view component, Fields fields, std::string_view text);

class ErrorOutput final : public spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (left_out_ > 0) {
      const std::string gap =
          line_in(output_format, "runtime", {},
                  fmt::format("{} log lines were dropped because standard error did not accept them", left_out_));
      if (put({message.logger_name, spdlog::level::warn, gap})) left_out_ = 0;
    }
    if (left_out_ > 0 || !put(message)) ++left_out_;
  }
  void flush_() override {}
  bool put(const spdlog::details::log_msg& message) {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    return output_.write({line.data(), line.size()});
  }

  LineOutput output_{STDERR_FILENO};
  std::uint64_t left_out_ = 0;
};

class RecentLines final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  std::string text() {
    const std::lock_guard lock(mutex_);
    return older_ + newer_;
  }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    constexpr std::size_t kHalfBytes = 128 << 10;
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    if (newer_.size() + line.size() > kHalfBytes) older_ = std::exchange(newer_, {});
    newer_.append(line.data(), std::min(line.size(), kHalfBytes));
  }
  void flush_() override {}

  std::string older_, newer_;
};

/// A line of JSON gets its braces from the pattern, because time and level come first.
struct Logger {
  Logger(const std::string& pattern, const std::string& in_journal) {
    const auto error_output = std::make_shared<ErrorOutput>();
    auto formatter = std::make_unique<spdlog::pattern_formatter>();
    formatter->add_flag<JournalPriority>('*').set_pattern(is_read_by_journal() ? "%*" + in_journal : pattern);
    error_output->set_formatter(std::move(formatter));
    recent->set_pattern(pattern);
    lines.sinks() = {error_output, recent};
    lines.set_level(spdlog::level::trace);
  }
  std::shared_ptr<RecentLines> recent = std::make_shared<RecentLines>();
  spdlog::logger lines{"braid"};
};

Logger& logger_of(Format format) {
  constexpr const char* kJson = R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l",%v})";
  static Logger text("%Y-%m-%dT%H:%M:%S.%e%z %-7l %v", "%v"), json(kJson, kJson);
  return format == Format::json ? json : text;
}

constexpr std::string_view kLevelNames[] = {"trace", "debug", "info", "warn", "error", "off"};
std::mutex levels_mutex;
Levels levels;
std::function<std::string()> line_stamp;  ///< only a simulation has one, and that has no second thread at work

/// `enabled` has looked at the lowest level that any component has.
bool is_wanted(Level level, std::string_view component) {
  const std::lock_guard lock(levels_mutex);
  const auto own = levels.components.find(component);
  return level >= (own == levels.components.end() ? levels.usual : own->second);
}

/// What a terminal or a reader's eye would take for something else than a character of the text: control characters
/// (C0, DEL, C1), the line ends that only Unicode knows, what turns the direction of writing, and what nobody sees. The
/// two joiners stay: emoji and many languages need them.
bool is_control(char32_t code) {
  if (code < 0x7f) return code < 0x20;
  constexpr std::pair<char32_t, char32_t> kRanges[] = {
      {0x7f, 0x9f},     {0xad, 0xad},     {0x061c, 0x061c}, {0x180e, 0x180e}, {0x200b, 0x200b},  {0x200e, 0x200f},
      {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe007f}};
  return std::any_of(std::begin(kRanges), std::end(kRanges),
                     [code](const auto& range) { return code >= range.first && code <= range.second; });
}

/// As JSON has it: what lies beyond 16 bits is a pair of surrogates.
void append_code(std::string& to, std::uint32_t code) {
  if (code > 0xffff) {
    fmt::format_to(std::back_inserter(to), "\\u{:04x}", 0xd800 + ((code - 0x10000) >> 10));
    code = 0xdc00 + (code & 0x3ff);
  }
  fmt::format_to(std::back_inserter(to), "\\u{:04x}", code);
}

/// `quoted`: as JSON has it between quotes. A byte that belongs to no character becomes \xNN, so that the line is valid
/// UTF-8 whatever a peer has called itself.
void append_escaped(std::string& to, std::string_view text, bool quoted) {
  while (!text.empty()) {
    const auto [code, bytes] = first_character(text);
    if (bytes == 0)
      fmt::format_to(std::back_inserter(to), "{}\\x{:02x}", quoted ? "\\" : "",
                     static_cast<unsigned char>(text.front()));
    else if (code == '\n')
      to += "\\n";
    else if (is_control(code))
      append_code(to, static_cast<std::uint32_t>(code));
    else
      to.append(quoted && (code == '"' || code == '\\') ? "\\" : "").append(text.substr(0, bytes));
    text.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
}

bool is_plain(std::string_view value) {
  return !value.empty() &&
         std::all_of(value.begin(), value.end(), [](char c) { return c > ' ' && c < 0x7f && c != '"' && c != '='; });
}

std::string text_line(std::string_view component, Fields fields, std::string_view text) {
  std::string line;
  line.reserve(text.size() + 64);
  line.append(component).append(": ");
  append_escaped(line, text, false);
  for (const Field& field : fields) {
    line.append(" ").append(field.key).append("=");
    const bool plain = is_plain(field.value);
    if (!plain) line += '"';
    append_escaped(line, field.value, !plain);
    if (!plain) line += '"';
  }
  return line;
}

std::string json_line(std::string_view component, Fields fields, std::string_view text) {
  std::string line = R"("component":")";
  append_escaped(line, component, true);
  line += R"(","message":")";
  append_escaped(line, text, true);
  line += '"';
  for (const Field& field : fields) {
    line += ",\"";
    append_escaped(line, field.key, true);
    line += "\":\"";
    append_escaped(line, field.value, true);
    line += '"';
  }
  return line;
}

std::string line_in(Format format, std::string_view component, Fields fields, std::string_view text) {
  return (format == Format::json ? json_line : text_line)(component, fields, text);
}

}  // namespace

void configure(Level level, Format format) {
  change_levels([level](Levels& all) { all = {level}; });
  output_format.store(format, std::memory_order_relaxed);
}

Levels change_levels(const std::function<void(Levels&)>& change) {
  const std::lock_guard lock(levels_mutex);
  change(levels);
  Level lowest = levels.usual;
  for (const auto& [component, level] : levels.components) lowest = std::min(lowest, level);
  detail::threshold.store(lowest, std::memory_order_relaxed);
  return levels;
}

std::string_view name_of(Level level) {
  return kLevelNames[static_cast<std::size_t>(level)];
}

void stamp_lines(std::function<std::string()> stamp) {
  line_stamp = std::move(stamp);
}

std::string recent_lines() {
  return logger_of(output_format.load(std::memory_order_relaxed)).recent->text();
}

bool parse_level(std::string_view name, Level& level) {
  const auto found = std::find(std::begin(kLevelNames), std::end(kLevelNames), name == "warning" ? "warn" : name);
  if (found != std::end(kLevelNames)) level = static_cast<Level>(found - std::begin(kLevelNames));
  return found != std::end(kLevelNames);
}

bool parse_format(std::string_view name, Format& format) {
  if (name == "text") return format = Format::text, true;
  if (name == "json") return format = Format::json, true;
  return false;
}

void write(Level level, std::string_view component, Fields fields, std::string_view text) {
  if (line_stamp)
    return fmt::print(stderr, "{} {:7} {}\n", line_stamp(), name_of(level), text_line(component, fields, text));
  const Format format = output_format.load(std::memory_order_relaxed);
  logger_of(format).lines.log(spdlog_level(level), line_in(format, component, fields, text));
}

void write_formatted(Level level, std::string_view component, Fields fields, fmt::string_view format,
                     fmt::format_args arguments) {
  if (is_wanted(level, component)) write(level, component, fields, fmt::vformat(format, arguments));
}

std::int64_t RateLimit::clock_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

std::int64_t RateLimit::admit_at(std::int64_t now_ms) {
  const std::int64_t second = now_ms / 1000;
  std::int64_t seen = second_.load(std::memory_order_relaxed);
  if (seen != second && second_.compare_exchange_strong(seen, second, std::memory_order_relaxed))
    written_.store(0, std::memory_order_relaxed);
  if (written_.fetch_add(1, std::memory_order_relaxed) < kPerSecond)
    return suppressed_.exchange(0, std::memory_order_relaxed);
  suppressed_.fetch_add(1, std::memory_order_relaxed);
  return -1;
}

void write_limited(RateLimit& limit, Level level, std::string_view component, Fields fields, fmt::string_view format,
                   fmt::format_args arguments) {
  if (!is_wanted(level, component)) return;
  const std::int64_t suppressed = limit.admit();
  if (suppressed < 0) return;
  std::string text = fmt::vformat(format, arguments);
  if (suppressed > 0) text += fmt::format(" ({} similar lines were suppressed)", suppressed);
  write(level, component, fields, text);
}

}  // namespace braid::log
