// Braid, Apache-2.0.
//
// Decides whether a change of a topic's settings can delete records.
#pragma once

#include "config/topic_settings.hpp"

namespace braid {

/// Returns how a topic can lose records with the settings `after` that it keeps with `before`, or an empty text.
std::string_view deletion_by_change(const TopicSettings& before, const TopicSettings& after);

}  // namespace braid
