// Braid, Apache-2.0.
#include "e2e/support/metrics.hpp"

#include <regex>
#include <stdexcept>

#include "e2e/support/command.hpp"

namespace braid::e2e {

std::string scrape(const Broker& broker) {
  const auto got = run("curl -sS --fail --max-time 20 http://127.0.0.1:" + std::to_string(broker.http()) + "/metrics");
  if (got.exit_code != 0) throw std::runtime_error("no metrics: " + got.err);
  return got.out;
}

double metric(const Broker& broker, const std::string& sample) {
  const std::string text = "\n" + scrape(broker);
  const auto at = text.find("\n" + sample + " ");
  if (at == std::string::npos) throw std::runtime_error("no sample " + sample + " in:\n" + text);
  return std::stod(text.substr(at + sample.size() + 2));
}

std::string long_handlers(const Broker& broker) {
  const std::string text = scrape(broker);
  const std::regex line(R"re(braid_loop_handler_longest_seconds\{clock="cpu",handler="([^"]*)"\} (\S+))re");
  std::string found;
#ifdef BRAID_RELEASE
  constexpr double kMostSeconds = 0.010;
  for (std::sregex_iterator at(text.begin(), text.end(), line), end; at != end; ++at)
    if (const double seconds = std::stod((*at)[2]); seconds > kMostSeconds)
      found += (*at)[1].str() + ": " + std::to_string(static_cast<int>(seconds * 1000)) + " ms\n";
#endif
  return found;
}

}  // namespace braid::e2e
