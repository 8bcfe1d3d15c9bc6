// Braid, Apache-2.0.
//
// Writes the history of a dead letter in the form that RabbitMQ gives to AMQP 1.0 clients.
#pragma once

#include "codecs/amqp/properties.hpp"
#include "codecs/amqp10/writer.hpp"

namespace braid::amqp10 {

inline constexpr std::string_view deaths_annotation = "x-opt-deaths";

/// Writes the entries of an `x-death` header as an array of maps. The header has only the first time of each entry, so
/// `last_death_ms` supplies the last time of the newest one.
void write_deaths(Writer& to, const amqp::Array& deaths, std::int64_t last_death_ms);

}  // namespace braid::amqp10
