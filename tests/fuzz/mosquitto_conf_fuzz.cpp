// Braid, Apache-2.0.
//
// Any text as a mosquitto.conf that includes itself: what comes out can be checked and written.
#include <cstdlib>

#include "config/check.hpp"
#include "config/mosquitto/conf.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const braid::SettingsFile conf{"fuzz.conf", std::string(reinterpret_cast<const char*>(data), size)};
  const auto migration = braid::mosquitto::migrate(conf, [&](const std::string&) { return std::vector{conf}; });
  for (const auto& finding : migration.findings)
    if (finding.text.empty()) std::abort();
  braid::check_settings(migration.settings);
  braid::mosquitto::to_settings_file(migration.settings);
  return 0;
}
