// Braid, Apache-2.0.
//
// The filter set of a source (3.5.8) as one condition, and where a stream is to begin. The answer to an attach names
// the filters that are in force; one that is not known here is left out of it, which is how a peer learns that.
#pragma once

#include "codecs/amqp10/selection.hpp"
#include "model/result.hpp"

namespace braid::amqp10 {

struct Filters {
  rules::Selector condition;
  Value stream_offset;       ///< shows the filter set; null: none
  std::string in_force;      ///< a map, encoded; empty: none
  std::uint64_t number = 0;  ///< a hash of these, whatever their names and order
  bool no_local = false;
};

/// `set` is a well-formed map, or null.
Result<Filters, Error> parse_filters(const Value& set);

}  // namespace braid::amqp10
