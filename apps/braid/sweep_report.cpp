// Braid, Apache-2.0.
#include "apps/braid/sweep_report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <optional>
#include <vector>

namespace braid::cli {
namespace {

constexpr int kPanelWidth = 640, kPanelHeight = 300, kPlotLeft = 70, kPlotRight = 620, kPlotTop = 36, kPlotBottom = 250;
constexpr int kLegendRowHeight = 18, kPlotGridLines = 4;
/// Okabe and Ito's colours, which readers with colour blindness can tell apart.
constexpr const char* kLineColours[] = {"#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#000000"};

std::span<const Json::Member> members_at(const Json& verdict, std::string_view name) {
  const Json* found = verdict.find(name);
  const auto* members = found ? found->get<Json::Object>() : nullptr;
  return members ? std::span(*members) : std::span<const Json::Member>();
}

std::size_t place_among(std::vector<std::string>& all, const std::string& one) {
  if (std::ranges::count(all, one) == 0) all.push_back(one);
  return static_cast<std::size_t>(std::ranges::find(all, one) - all.begin());
}

/// A run that has crashed has no measures.
std::vector<std::string> measure_names(std::span<const Json> verdicts) {
  std::vector<std::string> names;
  for (const Json& verdict : verdicts)
    for (const auto& [name, value] : members_at(verdict, "measures")) place_among(names, name);
  return names;
}

const Json* find_figure(const Json& verdict, std::string_view name) {
  const Json* measures = verdict.find("measures");
  return measures && measures->find(name) ? measures->find(name) : verdict.find(name);
}

std::string csv_field(const Json* value) {
  if (!value || value->get<std::nullptr_t>()) return {};
  const auto* text = value->get<std::string>();
  if (!text) return to_json(*value);
  if (text->find_first_of(",\"\r\n") == std::string::npos) return *text;
  std::string quoted = "\"";
  for (const char each : *text) quoted.append(each == '"' ? 2 : 1, each);
  return quoted + '"';
}

std::string xml_text(std::string_view text) {
  std::string escaped;
  for (const char each : text)
    escaped += each == '<'   ? "&lt;"
               : each == '>' ? "&gt;"
               : each == '&' ? "&amp;"
                             : std::string(1, each < 32 && each >= 0 ? ' ' : each);
  return escaped;
}

/// Returns a round distance between grid lines.
double grid_step(double range) {
  const double least = range / kPlotGridLines, power = std::pow(10.0, std::floor(std::log10(least)));
  for (const double factor : {1.0, 2.0, 5.0})
    if (factor * power >= least) return factor * power;
  return 10 * power;
}

class SweepPlot {
 public:
  explicit SweepPlot(std::span<const Json> verdicts) : verdicts_(verdicts) {
    for (const Json& verdict : verdicts) {
      const auto parameters = members_at(verdict, "parameters");
      std::vector<std::string> others;
      for (const auto& [name, value] : parameters.subspan(parameters.empty() ? 0 : 1))
        others.push_back(name + " = " + *value.get<std::string>());
      axis_name_ = parameters.empty() ? "seed" : parameters.front().first;
      const std::string column =
          parameters.empty() ? csv_field(verdict.find("seed")) : *parameters.front().second.get<std::string>();
      cells_.emplace_back(place_among(lines_, fmt::format("{}", fmt::join(others, ", "))),
                          place_among(columns_, column));
    }
  }

  std::string draw(const std::vector<std::string>& measures) {
    const auto panels_height = static_cast<int>(measures.size()) * kPanelHeight;
    const int height = panels_height + kLegendRowHeight * static_cast<int>(lines_.size() + 2);
    add(R"(<svg xmlns="http://www.w3.org/2000/svg" width="{0}" height="{1}" viewBox="0 0 {0} {1}" )"
        R"(font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>)",
        kPanelWidth, height);
    for (std::size_t i = 0; i < measures.size(); ++i) {
      add(R"svg(<g transform="translate(0 {})">)svg", static_cast<int>(i) * kPanelHeight);
      draw_panel(measures[i]);
      add("</g>");
    }
    int y = panels_height;
    for (std::size_t i = 0; i < lines_.size(); ++i)
      add(R"(<text x="{}" y="{}" fill="{}">{}</text>)", kPlotLeft, y += kLegendRowHeight, colour_of(i),
          xml_text(lines_[i]));
    add(R"(<text x="{}" y="{}">Dots are means over the seeds. Bars go from the lowest to the highest.</text></svg>)",
        kPlotLeft, y + kLegendRowHeight);
    return svg_;
  }

 private:
  using Cell = std::pair<std::size_t, std::size_t>;  ///< A line and a column.

  template <class... Values>
  void add(fmt::format_string<Values...> format, Values&&... values) {
    svg_ += fmt::format(format, std::forward<Values>(values)...) + '\n';
  }
  static const char* colour_of(std::size_t line) { return kLineColours[line % std::size(kLineColours)]; }
  double x_of(std::size_t column) const {
    return kPlotLeft +
           (kPlotRight - kPlotLeft) * (static_cast<double>(column) + 0.5) / static_cast<double>(columns_.size());
  }
  double y_of(double value) const { return kPlotBottom - (kPlotBottom - kPlotTop) * (value - low_) / (high_ - low_); }

  void draw_panel(const std::string& measure) {
    std::map<Cell, std::vector<double>> samples;
    low_ = high_ = 0;
    for (std::size_t i = 0; i < verdicts_.size(); ++i) {
      const Json* figure = find_figure(verdicts_[i], measure);
      if (!figure || figure->get<std::nullptr_t>()) continue;
      const auto* whole = figure->get<std::int64_t>();
      const double value = whole ? static_cast<double>(*whole) : *figure->get<double>();
      samples[cells_[i]].push_back(value);
      low_ = std::min(low_, value);
      high_ = std::max(high_, value);
    }
    draw_axes(measure);
    std::optional<std::pair<Cell, double>> before;
    for (const auto& [cell, values] : samples) {
      const double x = x_of(cell.second);
      const double y = y_of(std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size()));
      const char* const colour = colour_of(cell.first);
      draw_line(x, y_of(std::ranges::min(values)), x, y_of(std::ranges::max(values)), colour);
      if (before && before->first.first == cell.first)
        draw_line(x_of(before->first.second), before->second, x, y, colour);
      add(R"(<circle cx="{:.1f}" cy="{:.1f}" r="3" fill="{}"/>)", x, y, colour);
      before = {cell, y};
    }
  }

  void draw_axes(const std::string& measure) {
    constexpr std::size_t kMostLabels = 12;
    if (high_ == low_) high_ = 1;
    const double step = grid_step(high_ - low_);
    const auto first = static_cast<int>(std::floor(low_ / step)), last = static_cast<int>(std::ceil(high_ / step));
    low_ = first * step;
    high_ = last * step;
    add(R"(<text x="{}" y="20" font-weight="bold">{}</text>)", kPlotLeft, xml_text(measure));
    for (int line = first; line <= last; ++line) {
      draw_line(kPlotLeft, y_of(line * step), kPlotRight, y_of(line * step), "#dddddd");
      add(R"(<text x="{}" y="{:.1f}" text-anchor="end">{:g}</text>)", kPlotLeft - 6, y_of(line * step) + 4,
          line * step);
    }
    for (std::size_t i = 0; i < columns_.size(); i += (columns_.size() + kMostLabels - 1) / kMostLabels)
      add(R"(<text x="{:.1f}" y="{}" text-anchor="middle">{}</text>)", x_of(i), kPlotBottom + 18,
          xml_text(columns_[i]));
    add(R"(<text x="{}" y="{}" text-anchor="middle">{}</text>)", (kPlotLeft + kPlotRight) / 2, kPlotBottom + 38,
        xml_text(axis_name_));
  }

  void draw_line(double from_x, double from_y, double to_x, double to_y, const char* colour) {
    add(R"(<path d="M{:.1f} {:.1f}L{:.1f} {:.1f}" stroke="{}"/>)", from_x, from_y, to_x, to_y, colour);
  }

  const std::span<const Json> verdicts_;
  std::vector<Cell> cells_;  ///< By verdict.
  std::vector<std::string> lines_, columns_;
  std::string axis_name_, svg_;
  double low_ = 0, high_ = 0;
};

}  // namespace

std::string sweep_as_csv(std::span<const Json> verdicts) {
  std::vector<std::string> figures{"seed", "passed", "acknowledged", "received", "recovery_ms"};
  std::ranges::copy(measure_names(verdicts), std::back_inserter(figures));
  std::string csv;
  for (const auto& [name, value] : members_at(verdicts.front(), "parameters")) (csv += name) += ',';
  csv += fmt::format("{}\n", fmt::join(figures, ","));
  for (const Json& verdict : verdicts) {
    for (const auto& [name, value] : members_at(verdict, "parameters")) (csv += csv_field(&value)) += ',';
    for (const std::string& name : figures) (csv += csv_field(find_figure(verdict, name))) += ',';
    csv.back() = '\n';
  }
  return csv;
}

std::string sweep_as_svg(std::span<const Json> verdicts) {
  const std::vector<std::string> measures = measure_names(verdicts);
  return SweepPlot(verdicts).draw(measures.empty() ? std::vector<std::string>{"received"} : measures);
}

}  // namespace braid::cli
