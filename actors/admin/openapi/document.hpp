// Braid, Apache-2.0.
//
// GET /api/openapi.json: every route that the tables have, as calls.hpp describes it.
#pragma once

#include "config/json.hpp"

namespace braid {

/// OpenAPI 3.1.
Json openapi_document();

}  // namespace braid
