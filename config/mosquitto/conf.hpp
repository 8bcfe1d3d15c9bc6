// Braid, Apache-2.0.
//
// A mosquitto.conf of version 2 as Braid's settings, and what became of each of its lines. Pure, like all of this room.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "config/load.hpp"

namespace braid::mosquitto {

struct Finding {
  enum class Outcome : std::uint8_t { taken, needless, left_out };
  std::string place;  ///< "mosquitto.conf:12"
  std::string option;
  Outcome outcome = Outcome::taken;
  std::string text = {};  ///< as what, or why not; never a secret
};

struct Migration {
  Settings settings;
  std::vector<Finding> findings;
  std::string password_file, acl_file;  ///< empty: there is none
};

/// The files *.conf of an `include_dir`, in their order.
using IncludedFiles = std::function<std::vector<SettingsFile>(const std::string& directory)>;

Migration migrate(const SettingsFile& conf, const IncludedFiles& included);

/// A settings file with all that is not the default, secrets too.
std::string to_settings_file(const Settings& settings);

}  // namespace braid::mosquitto
