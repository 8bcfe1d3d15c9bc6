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

/// Says how this process reads the settings of its extensions again. Call it before a node starts.
using ExtensionSettingsReader = std::function<Result<ExtensionSettings, std::vector<SettingsMistake>>()>;
void set_extension_settings_reader(ExtensionSettingsReader reader);

/// Reads the extension's settings and its file again. It blocks. The error is a sentence.
Result<std::shared_ptr<const ExtensionCode>, std::string> load_extension_again(Settings settings,
                                                                               const Extension& running);

}  // namespace braid
