// Braid, Apache-2.0.
//
// Conditions in SQL's words: message selectors (Jakarta Messaging 3.1, 3.8.1.1) and `amqp:sql-filter` (AMQP Filter
// Expressions 1.0, section 6). The two differ in how they name a message's fields, and in what double quotes are for.
#pragma once

#include "codecs/amqp10/expression.hpp"

namespace braid::amqp10 {

enum class Dialect : std::uint8_t { jms, amqp };

inline constexpr std::size_t max_sql_bytes = 4096;

/// Adds the condition to `into`. Empty, or a sentence that says what is wrong with it.
std::string parse_sql(std::string_view text, Dialect dialect, Expression& into);

}  // namespace braid::amqp10
