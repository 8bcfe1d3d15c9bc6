// Braid, Apache-2.0.
//
// From the settings below `extensions` to extensions that have said what they are: those in files, those that are
// linked into this program, and functions in Lua. Nothing of them runs yet.
#pragma once

#include "actors/hooks/extension.hpp"
#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid {

/// All mistakes at once, as for other settings. A file stays loaded until the process ends.
Result<ExtensionList, std::vector<SettingsMistake>> load_extensions(const Settings& settings);

}  // namespace braid
