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
  bool is_for_script = false;             ///< that has a form to log in: the browser is not to open its own
  std::optional<std::int32_t> node = {};  ///< that answers
  std::string fields = {};                ///< Header lines for any answer to the request.
};

std::vector<Bytes> http_response(const AdminResponse& response, const HttpFraming& framing);

/// "Not Found"
std::string_view reason_phrase(int status);

/// Whether the text of this takes less than a millisecond; what takes longer is not written on a loop.
bool is_soon_written(const Json& body);

}  // namespace braid
