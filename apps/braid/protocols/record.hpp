// Braid, Apache-2.0.
//
// A message as commands read it from the user and print it, whatever protocol carries it.
#pragma once

#include "apps/braid/call.hpp"
#include "clients/record.hpp"
#include "rules/expression.hpp"

namespace braid::cli {

using clients::Record;
using clients::Records;
using clients::TakeRecord;

/// Fails with the first of them.
void check_sent(const clients::Refusals& refusals);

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
  std::string formatted(const Record& record) const;

  Call& call_;
  OutputForm form_;
  std::string format_;
  std::vector<rules::Expression> conditions_;
  std::int64_t left_, until_us_;
};

}  // namespace braid::cli
