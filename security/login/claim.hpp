// Braid, Apache-2.0.
//
// Who a client says it is, whatever protocol it said it in.
#pragma once

#include <cstdint>
#include <string>

namespace braid::security {

/// All that a client may send in one piece before it has logged in. Tokens have some kilobytes.
inline constexpr std::uint32_t kLoginFrameBytes = 32 << 10;

struct Claim {
  enum class By : std::uint8_t {
    nothing,    ///< it made no sense, or its proof was wrong
    password,   ///< or a token in its place, for clients that know of nothing else
    token,      ///< a JWT, or one of ours; `user` may be empty
    scram,      ///< proved against the password whose stamp is `secret`
    transport,  ///< proved by TLS
    session,    ///< the cookie of the admin port
    signature,  ///< It is made with the user's secret key. `secret` is empty if it is wrong.
  };
  By by = By::nothing;
  std::string user = {};
  std::string secret = {};
};

}  // namespace braid::security
