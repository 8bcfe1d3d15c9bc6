// Braid, Apache-2.0.
//
// Prometheus' text format (version 0.0.4): families of samples, each with its help and its type. Names are ours.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "model/duration_histogram.hpp"

namespace braid {

class PrometheusText {
 public:
  static constexpr std::string_view kContentType = "text/plain; version=0.0.4; charset=utf-8";

  /// What follows are its samples. `type`: counter, gauge or histogram.
  void family(std::string_view name, std::string_view type, std::string_view help);
  /// `labels` as they are written: `protocol="mqtt"`, with commas between several.
  void sample(std::uint64_t value, std::string_view labels = {});
  void sample_seconds(std::uint64_t ns, std::string_view labels = {});
  /// Labels in braces, a blank and the value.
  void written_sample(std::string_view sample) { text_.append(name_).append(sample) += '\n'; }
  void histogram(const DurationHistogram& durations, std::string_view labels = {});

  std::string take() { return std::move(text_); }

 private:
  void start(std::string_view suffix, std::string_view labels, std::string_view bound = {});

  std::string text_, name_;
};

/// `name="value"`, whatever the value is.
std::string metric_label(std::string_view name, std::string_view value);

}  // namespace braid
