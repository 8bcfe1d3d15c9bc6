// Braid, Apache-2.0.
//
// `braid simulate`. Of many seeds each has a process of its own, so that it is the same run as when it is asked for
// alone, and one that brings the broker down is a verdict like any other.
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

#include "actors/simulation/simulation.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/sweep_report.hpp"

namespace braid::cli {
namespace {

using simulation::Scenario;

Json verdict_of_child(const Scenario& scenario) {
  int ends[2];
  const pid_t child = ::pipe(ends) == 0 ? ::fork() : -1;
  if (child < 0) fail(std::string("cannot start a process: ") + std::strerror(errno));
  if (child == 0) {
    const std::string verdict = to_json(simulation::simulate(scenario, nullptr));
    std::_Exit(::write(ends[1], verdict.data(), verdict.size()) == std::ssize(verdict) ? 0 : 1);
  }
  ::close(ends[1]);
  std::string told;
  char part[4096];
  for (ssize_t got; (got = ::read(ends[0], part, sizeof part)) > 0;) told.append(part, static_cast<std::size_t>(got));
  ::close(ends[0]);
  int status = 0;
  ::waitpid(child, &status, 0);
  const std::string how =
      WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status)) : "the simulation ended without a verdict";
  return parse_json(told).value_or(Json::Object{{"event", "verdict"},
                                                {"seed", static_cast<std::int64_t>(scenario.seed)},
                                                {"passed", false},
                                                {"violations", Json::Array{"broken: " + how}}});
}

std::pair<std::int64_t, std::int64_t> wanted_seeds(const Call& call) {
  call.exclude("seed", "seeds");
  const std::string range = call.text("seeds", call.text("seed", "1") + ".." + call.text("seed", "1"));
  const std::size_t dots = range.find("..");
  if (dots == std::string::npos) fail_usage("--seeds: expected FIRST..LAST");
  const char* option = call.has("seeds") ? "seeds" : "seed";
  const std::int64_t first = whole_number(option, range.substr(0, dots), 0, INT64_MAX - 1);
  return {first, whole_number(option, range.substr(dots + 2), first, INT64_MAX - 1)};
}

Json with_parameters(const Json& verdict, const Scenario& scenario, std::size_t point) {
  if (scenario.sweep.values.empty()) return verdict;
  Json::Object members = *verdict.get<Json::Object>();
  members.emplace_back("point", static_cast<std::int64_t>(point + 1));
  members.emplace_back("parameters", Json::Object(scenario.sweep.values.begin(), scenario.sweep.values.end()));
  return members;
}

void write_report(const Call& call, std::string_view option, const std::string& text) {
  if (call.has(option) && !(std::ofstream(call.text(option)) << text << std::flush))
    fail("cannot write '" + call.text(option) + "': " + std::strerror(errno));
}

}  // namespace

void simulate(Call& call) {
  const auto [first, last] = wanted_seeds(call);
  const std::string text = read_text(call.operands[0]);
  simulation::Choices choices{0, static_cast<std::int32_t>(call.number("nodes", 0, 1, simulation::kMostNodes)),
                              call.all("set"), call.all("extension")};
  const auto read_for = [&](std::int64_t seed, std::size_t point) {
    choices.seed = static_cast<std::uint64_t>(seed);
    choices.point = point;
    auto scenario = simulation::read_scenario(text, choices);
    if (!scenario) fail_usage(call.operands[0] + ": " + scenario.error());
    return std::move(*scenario);
  };
  const auto points = static_cast<std::int64_t>(read_for(first, 0).sweep.count);
  const auto first_point = static_cast<std::size_t>(call.number("point", 1, 1, points) - 1);
  const auto end_point = call.has("point") ? first_point + 1 : static_cast<std::size_t>(points);
  // A mistake in the last point, or in a file's name, should not wait for the runs before it.
  for (std::size_t point = first_point; point < end_point; ++point) read_for(first, point);
  for (const char* option : {"csv", "plot"}) write_report(call, option, {});
  const bool is_one_of_many = call.has("seeds") || end_point - first_point > 1;
  std::int64_t virtual_ms = 0;
  Json::Array failed, verdicts;
  for (std::int64_t seed = first; seed <= last; ++seed)
    for (std::size_t point = first_point; point < end_point; ++point) {
      const Scenario scenario = read_for(seed, point);
      const Json verdict = with_parameters(
          is_one_of_many ? verdict_of_child(scenario) : simulation::simulate(scenario, &call.out), scenario, point);
      call.out << to_json(verdict) << std::endl;
      virtual_ms += number_of(verdict, "ms");
      if (!verdict.items("violations").empty() && (failed.empty() || failed.back() != Json(seed)))
        failed.emplace_back(seed);
      if (call.has("csv") || call.has("plot")) verdicts.push_back(verdict);
    }
  if (call.has("csv")) write_report(call, "csv", sweep_as_csv(verdicts));
  if (call.has("plot")) write_report(call, "plot", sweep_as_svg(verdicts));
  if (is_one_of_many)
    call.out << to_json(Json::Object{
                    {"event", "total"}, {"seeds", last - first + 1}, {"ms", virtual_ms}, {"failed", failed}})
             << '\n';
  if (!failed.empty()) call.exit_code = exit_code::error;
}

}  // namespace braid::cli
