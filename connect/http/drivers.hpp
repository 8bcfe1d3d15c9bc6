// Braid, Apache-2.0.
//
// HTTP with templates: a sink, a source that polls, and one that is called.
#pragma once

#include "connect/driver/pattern.hpp"

namespace braid::connect::http {

const Driver& sink_driver();
const Driver& poll_driver();
const Driver& webhook_driver();

}  // namespace braid::connect::http
