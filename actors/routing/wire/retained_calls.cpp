// Braid, Apache-2.0.
#include "actors/routing/wire/delivery_fields.hpp"

namespace braid::calls {

BRAID_CALL_BODY(FindRetained);
BRAID_CALL_BODY(RetainedFound);

}  // namespace braid::calls
