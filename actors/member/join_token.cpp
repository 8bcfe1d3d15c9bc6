// Braid, Apache-2.0.
#include "actors/member/join_token.hpp"

#include <algorithm>
#include <cctype>

#include "config/address.hpp"
#include "config/config_list.hpp"
#include "config/json.hpp"
#include "security/crypto.hpp"

namespace braid::member {
namespace {

constexpr std::string_view kJoinTokenBegins = "braid-join.";

bool is_word(const std::string& text) {
  return !text.empty() && text.size() <= 64 &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) { return std::isalnum(c); });
}

}  // namespace

std::string JoinToken::text() const {
  std::string word = security::to_base64(to_json(
      Json::Object{{"cluster", cluster_id}, {"nodes", join_config_list(nodes)}, {"id", id}, {"secret", secret}}));
  std::replace(word.begin(), word.end(), '+', '-');
  std::replace(word.begin(), word.end(), '/', '_');
  std::erase(word, '=');
  return std::string(kJoinTokenBegins) + word;
}

std::optional<JoinToken> JoinToken::parse(std::string_view text) {
  if (!text.starts_with(kJoinTokenBegins)) return std::nullopt;
  const Json it = parse_json(security::from_base64(text.substr(kJoinTokenBegins.size())).value_or("")).value_or({});
  JoinToken token{it.text("cluster"), split_config_list(it.text("nodes")), it.text("id"), it.text("secret")};
  const auto is_address = [](const std::string& each) { return parse_host_port(each).has_value(); };
  if (token.nodes.empty() || !std::all_of(token.nodes.begin(), token.nodes.end(), is_address) || !is_word(token.id) ||
      !is_word(token.secret))
    return std::nullopt;
  return token;
}

}  // namespace braid::member
