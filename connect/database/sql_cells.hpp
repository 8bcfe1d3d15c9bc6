// Braid, Apache-2.0.
//
// JSON has six types and a table many. The server reads a value's text by the type of its column; here is what it
// would not understand, or misunderstand.
#pragma once

#include "config/json.hpp"
#include "connect/database/sql_session.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect::database {

/// The text of a pattern may be a whole payload: bytes, or JSON that has not been read. That of a field is a text.
enum class Origin : std::uint8_t { field, pattern };

/// Throws Refused.
Cell cell_of(const Json& value, Origin origin, const Column& column, Dialect dialect,
             const values::Conversion& conversion);

}  // namespace braid::connect::database
