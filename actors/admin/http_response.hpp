// Braid, Apache-2.0.
//
// An answer of the admin port as the bytes that go out.
#pragma once

#include <vector>

#include "actors/admin/routes.hpp"
#include "model/bytes.hpp"
#include "model/ids.hpp"

namespace braid {

struct HttpFraming {
  bool keep_alive = true;
  bool is_1_0 = false;        ///< the client's version
  bool without_body = false;  ///< it asked for the head alone
  bool encrypted = false;
  Timestamp now{};
};

std::vector<Bytes> http_response(const AdminResponse& response, const HttpFraming& framing);

/// Whether the text of this takes less than a millisecond; what takes longer is not written on a loop.
bool is_soon_written(const Json& body);

}  // namespace braid
