// Braid, Apache-2.0.
//
// Extensions at the admin port: their list, their metrics, and the requests that they answer themselves.
#pragma once

#include <string>

namespace braid {

class Hooks;

/// For /metrics; nothing without hooks.
std::string extension_figures(const Hooks* hooks);

}  // namespace braid
