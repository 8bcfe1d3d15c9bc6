// Braid, Apache-2.0.
#include "model/result.hpp"

namespace braid::detail {

void throw_bad_result_access() {
  throw std::bad_variant_access();
}

}  // namespace braid::detail
