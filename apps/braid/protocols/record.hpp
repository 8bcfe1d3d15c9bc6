// Braid, Apache-2.0.
//
// A message as commands read it from the user and print it, whatever protocol carries it.
#pragma once

#include "apps/braid/call.hpp"

namespace braid::cli {

struct Record {
  std::string topic;  ///< or MQTT's name, or AMQP's exchange
  std::optional<std::string> key = {}, value = {};
  std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};
  std::int32_t partition = -1;  ///< these three: -1 where there is none
  std::int64_t offset = -1, timestamp_ms = -1;
  Json::Object more = {};  ///< what only one protocol has
};
using Records = std::vector<Record>;
/// False: no more is wanted.
using TakeRecord = std::function<bool(const Record&)>;

/// Copies of `model` with `--header` and the values: the operands behind the first, else `--file`, else the lines of
/// the standard input, as they come. Returns how many.
std::int64_t read_records(Call& call, Record model, const std::function<void(Records&)>& send);

/// Prints by `--output` and `--format` what `--filter` lets through, until `--count` is reached.
class RecordPrinter {
 public:
  RecordPrinter(Call& call, std::string_view usual_format);

  /// False when that was the last.
  bool print(const Record& record);
  /// Before waiting for more. False when no more is wanted, or `--for` is over.
  bool flush();
  /// How long to wait for the next.
  std::int64_t wait_ms() const;

 private:
  struct Condition {
    std::string field, text;
    char comparison;  ///< '=', '!' or '~'
    bool holds(const Record& record) const;
  };
  std::string formatted(const Record& record) const;

  Call& call_;
  OutputForm form_;
  std::string format_;
  std::vector<Condition> conditions_;
  std::int64_t left_, until_us_;
};

}  // namespace braid::cli
