// Braid, Apache-2.0.
//
// `braid simulate`. Of many seeds each has a process of its own, so that it is the same run as when it is asked for
// alone, and one that brings the broker down is a verdict like any other.
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>

#include "actors/simulation/simulation.hpp"
#include "apps/braid/commands.hpp"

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

}  // namespace

void simulate(Call& call) {
  const auto [first, last] = wanted_seeds(call);
  const std::string text = read_input(call.operands[0]);
  simulation::Choices choices{0, static_cast<std::int32_t>(call.number("nodes", 0, 1, simulation::kMostNodes)),
                              call.all("set"), call.all("extension")};
  std::int64_t virtual_ms = 0;
  Json::Array failed;
  for (std::int64_t seed = first; seed <= last; ++seed) {
    choices.seed = static_cast<std::uint64_t>(seed);
    const auto scenario = simulation::read_scenario(text, choices);
    if (!scenario) fail_usage(call.operands[0] + ": " + scenario.error());
    const Json verdict = call.has("seeds") ? verdict_of_child(*scenario) : simulation::simulate(*scenario, &call.out);
    call.out << to_json(verdict) << std::endl;
    virtual_ms += number_of(verdict, "ms");
    if (!verdict.items("violations").empty()) failed.emplace_back(seed);
  }
  if (call.has("seeds"))
    call.out << to_json(Json::Object{
                    {"event", "total"}, {"seeds", last - first + 1}, {"ms", virtual_ms}, {"failed", failed}})
             << '\n';
  if (!failed.empty()) call.exit_code = exit_code::error;
}

}  // namespace braid::cli
