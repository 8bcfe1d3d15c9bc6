// Braid, Apache-2.0.
//
// Settings that must not differ between nodes (`Setting::is_shared`). Where the catalog has a value for one it goes
// before the node's own: in a cluster for all of them, on a node alone for what `braid settings set` has set.
#pragma once

#include <map>

#include "config/table.hpp"

namespace braid {

using SharedSettings = std::map<std::string, SettingValue, std::less<>>;

/// As `--set` reads it, but that nothing is a reference. The error is a sentence.
Result<SettingValue, std::string> parse_shared_setting(std::string_view name, std::string_view text);
/// What that reads back as the same value.
std::string shared_setting_text(const Setting& setting, const SettingValue& value);
/// For people; never a secret.
std::string shown_value(const Setting& setting, const SettingValue& value);
/// Returns why a value must not be set, because it has a placeholder or an unresolved reference, or an empty text.
std::string setting_value_problem(const Setting& setting, const SettingValue& value);

/// Writes only fields that change, so other threads may go on reading the rest.
void put_in_force(const SharedSettings& shared, const Settings& own, Settings& in_force);
Settings in_force(const SharedSettings& shared, const Settings& own);
TopicDefaults in_force(const SharedSettings& shared, const TopicDefaults& own);

/// A sentence for each of `own` that does not hold.
std::vector<std::string> overruled_settings(const SharedSettings& shared, const Settings& own);

}  // namespace braid
