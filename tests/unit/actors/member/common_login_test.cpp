// Braid, Apache-2.0.
#include "actors/member/common_login.hpp"

#include <catch2/catch.hpp>

namespace braid::member {
namespace {

SharedSettings with_authentication(std::string_view text) {
  return {{"security.authentication", *parse_shared_setting("security.authentication", text)}};
}

TEST_CASE("a node that has seen auto end waits for a data node that has not") {
  const NodeId data{1}, other{2};
  CommonLogin login;
  login.follow(with_authentication("auto"), 5);
  CHECK_FALSE(login.is_unknown_to(data, {{data, 4}}));
  login.follow(with_authentication("required"), 9);
  login.follow(with_authentication("required"), 12);
  CHECK(login.is_unknown_to(data, {{data, 8}, {other, 9}}));
  CHECK_FALSE(login.is_unknown_to(data, {{data, 9}, {other, 8}}));
  CHECK_FALSE(login.is_unknown_to(data, {{other, 8}}));
}

TEST_CASE("where log-in was required before, a data node that lags holds up no start") {
  const NodeId data{1};
  CommonLogin login;
  login.follow({}, 1);
  login.follow(with_authentication("required"), 9);
  CHECK_FALSE(login.is_unknown_to(data, {{data, 0}}));
}

}  // namespace
}  // namespace braid::member
