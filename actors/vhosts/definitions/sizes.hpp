// Braid, Apache-2.0.
//
// A frame of AMQP 0-9-1 bounds what is defined by it; an import does not. Clients could not say a longer name, and the
// catalog refuses a whole batch for one definition of megabytes, with those of all others, each time that it is tried.
#pragma once

#include "actors/vhosts/topology/types.hpp"
#include "codecs/amqp/table.hpp"

namespace braid::amqp {

/// `name`: of an exchange. `other_bytes`: of arguments, key or description.
inline Refusal check_sizes(std::string_view name, std::size_t other_bytes) {
  if (name.size() > 255) return TopologyError{ReplyCode::precondition_failed, "a name must be at most 255 bytes"};
  if (other_bytes > TableLimits{}.max_bytes)
    return TopologyError{ReplyCode::precondition_failed, "the definition is too large"};
  return {};
}

}  // namespace braid::amqp
