// Braid, Apache-2.0.
//
// The fields of the call in forward/forwarded_request.hpp.
#include "actors/admin/forward/forwarded_request.hpp"
#include "actors/door/principal_fields.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(ForwardedRequest, &S::method, &S::path, &S::query, &S::headers, &S::body, &S::principal, &S::address);
BRAID_CALL_FIELDS(ForwardedResponse, &S::is_taken, &S::status, &S::body, &S::content_type, &S::location, &S::tag,
                  &S::unanswered);

}  // namespace braid::calls
