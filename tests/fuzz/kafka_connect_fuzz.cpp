// Braid, Apache-2.0.
//
// Translates any configuration of Kafka Connect, given as lines of NAME=VALUE. Each option must get a finding, and what
// is not refused must be a valid connector. The same lines are encoded as Debezium's values, which must give JSON.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "connect/migrate/translation.hpp"
#include "connect/postgresql/debezium_values.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::connect;
  Settings config;
  for (std::string_view rest(reinterpret_cast<const char*>(data), size); !rest.empty() && config.size() < 400;) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    config[std::string(line.substr(0, line.find('=')))] = line.substr(line.find('=') + 1, 1000);
  }
  for (const auto& [name, value] : config)
    for (const std::uint32_t type : {17, 600, 701, 790, 1082, 1083, 1114, 1184, 1186, 1266, 1560, 1700})
      if (!braid::parse_json(postgresql::debezium_json(
              value, {type, static_cast<std::int32_t>(name.size()) - 2, value.starts_with('{')})) &&
          std::ranges::all_of(value, [](char each) { return each > 0; }))
        std::abort();

  const migrate::Translation translation = migrate::translate(config);
  if (translation.refusals().empty() && !make_plan(translation.settings)) std::abort();
  if (!config.contains("connector.class") || !migrate::find_java_class(config["connector.class"])) return 0;
  for (const auto& [name, value] : config)
    if (std::ranges::count(translation.findings, name, &migrate::Finding::option) == 0) std::abort();
  return 0;
}
