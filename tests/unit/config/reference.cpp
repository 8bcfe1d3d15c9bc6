// Braid, Apache-2.0.
#include "config/reference.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <fstream>
#include <iterator>
#include <set>

#include "config/table.hpp"
#include "support/source_tree.hpp"

using namespace braid;

TEST_CASE("settings.md is what the table says: run braid settings reference > docs/reference/settings.md") {
  std::ifstream file(source_tree() / "docs/reference/settings.md");
  const std::string page(std::istreambuf_iterator<char>(file), {});
  CHECK(page == settings_reference());
}

TEST_CASE("what the documents name like a setting is one, or a group of them") {
  // The catalog has limits with such names, which nobody can set.
  std::set<std::string> sections{"catalog."};
  // Files; and settings of Kafka's clients and of connectors.
  std::set<std::string> known{"catalog.db", "catalog.log", "catalog.votes", "security.protocol",
                              "tls.ca",     "tls.enabled", "tls.verify"};
  for (const auto& setting : settings_table()) {
    const std::string name(setting.name);
    sections.insert(name.substr(0, name.find('.')) + '.');
    known.insert(name);
    for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1))
      known.insert(name.substr(0, dot));
  }
  sections.erase("extensions.");  // each has its own
  std::size_t named = 0;
  for (std::filesystem::recursive_directory_iterator at(source_tree()), end; at != end; ++at) {
    const std::string leaf = at->path().filename().string();
    if (leaf.starts_with('.') || leaf == "build" || leaf == "node_modules") at.disable_recursion_pending();
    if (!leaf.ends_with(".md")) continue;
    std::ifstream file(at->path());
    for (std::string text; std::getline(file, text, '`');) {
      const std::string name = text.substr(0, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_."));
      if (text.size() > name.size() && text[name.size()] != '=') continue;
      if (!sections.contains(name.substr(0, name.find('.') + 1))) continue;
      if (name.ends_with('.') || name.ends_with("pp") || name.ends_with(".py")) continue;
      if (leaf == "kafka.md" && name.starts_with("log.")) continue;           // Kafka's own
      if (leaf == "kafka.md" && name.starts_with("streams.")) continue;       // These are settings of Kafka's groups.
      if (leaf == "connectors.md" && name.starts_with("catalog.")) continue;  // These are options of Iceberg tables.
      if (leaf == "kubernetes.md" && name == "storage.size") continue;        // This is a value of the Helm chart.
      ++named;
      if (!known.contains(name)) FAIL_CHECK(at->path().string() << " names " << name);
    }
  }
  CHECK(named > 100);
}

TEST_CASE("the reference names every setting with its default and its limits") {
  const auto page = settings_reference();
  for (const auto& setting : settings_table())
    CHECK(page.find("| `" + std::string(setting.name) + "` |") != std::string::npos);
  CHECK(page.find("| `listeners.mqtt.port` | `1883` | 0 to 65535, `off` |") != std::string::npos);
  CHECK(page.find("| `topic_defaults.retention` | `7d` | 1s to 36500d, `forever` |") != std::string::npos);
  CHECK(page.find("| `node.loops` | `auto`: one per available core | 1 to 256, `auto` |") != std::string::npos);
  CHECK(page.find("| `log.format` | `text` | `text`, `json` |") != std::string::npos);
}

TEST_CASE("show prints every value and its place, but of a reference only the reference") {
  SettingsSources sources;
  sources.environment = {{"SECRET", "hunter2"}, {"BRAID_LOG__LEVEL", "debug"}};
  sources.flags = {"node.cluster_id=${env:SECRET}", "listeners.mqtt.port=5"};
  const auto loaded = load_settings(sources);
  REQUIRE(loaded);
  const auto shown = show_settings(*loaded);
  CHECK(shown.size() == settings_table().size());
  auto find = [&](std::string_view name) {
    const auto at = std::find_if(shown.begin(), shown.end(), [&](const auto& s) { return s.name == name; });
    REQUIRE(at != shown.end());
    return at->value + " from " + at->origin;
  };
  CHECK(find("node.cluster_id") == "${env:SECRET} from --set node.cluster_id");
  CHECK(find("listeners.mqtt.port") == "5 from --set listeners.mqtt.port");
  CHECK(find("log.level") == "debug from environment BRAID_LOG__LEVEL");
  CHECK(find("listeners.kafka.port") == "9092 from default");
}
