// Braid, Apache-2.0.
//
// The settings of links and mirrors. They stand under `extensions.links` and `extensions.mirrors`, so the loader of the
// settings leaves them as texts.
#pragma once

#include <cstddef>
#include <string_view>

#include "config/mistake.hpp"
#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid {

struct FederationOptions {
  bool has_links = true, has_mirrors = true;
  std::size_t shards = 8;
};

constexpr bool is_federation_section(std::string_view name) {
  return name == "links" || name == "mirrors";
}

Result<FederationOptions, SettingsMistake> read_federation_options(const Settings& settings);

}  // namespace braid
