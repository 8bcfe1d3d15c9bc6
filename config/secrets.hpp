// Braid, Apache-2.0.
//
// How secrets are written and shown. Users write a reference in place of a secret, and Braid shows a placeholder. Both
// are public, so neither may ever become the secret itself.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace braid {

/// The placeholders for a whole setting or password, and for a connector's option or a part of a URL.
inline constexpr std::string_view kSecretPlaceholder = "(secret)", kHidden = "[hidden]";

/// Returns true if the whole text is `${env:NAME}` or `${file:PATH}`.
bool is_reference(std::string_view text);
bool contains_reference(std::string_view text);
/// Returns true if the text is a placeholder, or a URL with one in place of its secret.
bool hides_secret(std::string_view text);
/// Returns why the text cannot be stored as a secret, or an empty text. The result does not quote it.
std::string secret_problem(std::string_view text);

/// Returns true if a header or query parameter of this name is likely to have a secret.
bool sounds_secret(std::string name);
/// Returns the passwords of URLs and the values of such query parameters, in their order.
std::vector<std::string_view> secrets_in(std::string_view text);
/// Replaces those with `kHidden`.
std::string with_secrets_hidden(std::string_view text);
/// Also hides what only might be a secret: the user and the path of a URL, and any query. Services put keys into each.
std::string with_url_details_hidden(std::string_view text);

}  // namespace braid
