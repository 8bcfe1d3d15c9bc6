// Braid, Apache-2.0.
#include "connect/database/server_url.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>
#include <utility>

namespace braid::connect::database {
namespace {

using Parts = std::map<std::string, std::string>;

constexpr std::string_view kEncodingHint = "write characters such as / ? # @ % in a name or password in percent form";

/// Removes the text before `separator`, and the separator, and returns that text.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

std::string lowercase(std::string_view text) {
  std::string result(text);
  for (char& each : result) each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return result;
}

/// Returns false if the text is not in percent form, or would contain a null character.
bool set_decoded(Parts& parts, const char* option, std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%') {
      if (i + 3 > text.size() || std::from_chars(&text[i + 1], &text[i + 1] + 2, byte, 16).ptr != &text[i + 1] + 2)
        return false;
      i += 2;
    }
    if (byte == 0) return false;
    decoded += static_cast<char>(byte);
  }
  if (!decoded.empty()) parts[option] = std::move(decoded);
  return true;
}

std::optional<std::string> read_server(std::string_view server, Parts& parts) {
  if (server.find(',') != std::string_view::npos) return "expected one host";
  const bool is_bracketed = server.starts_with('[') && server.find(']') != std::string_view::npos;
  const std::string_view host = is_bracketed ? take_until(server, ']').substr(1) : take_until(server, ':');
  if (is_bracketed && server.starts_with(':')) server.remove_prefix(1);
  if (server.find_first_not_of("0123456789") != std::string_view::npos)
    return "the port is not a number; " + std::string(kEncodingHint);
  if (host.empty() || !set_decoded(parts, "host", host)) return "expected a host";
  if (!server.empty()) parts["port"] = server;
  return std::nullopt;
}

std::optional<std::string> read_parameter(std::string_view value, Parts& parts) {
  const std::string name = lowercase(take_until(value, '='));
  if (name == "user" || name == "password")
    return set_decoded(parts, name.c_str(), value) ? std::nullopt : std::optional(std::string(kEncodingHint));
  if (name != "sslmode" && name != "ssl-mode" && name != "ssl" && name != "usessl")
    return "the parameter '" + name.substr(0, 40) + "' is not supported; remove it, or use the connector's options";
  const std::string mode = lowercase(value);
  const bool is_off = mode == "disable" || mode == "disabled" || mode == "false";
  if (!is_off && mode != "require" && mode != "required" && mode != "true" && !mode.starts_with("verify"))
    return name + " must either require or disable TLS";
  parts["tls.enabled"] = is_off ? "false" : "true";
  return std::nullopt;
}

}  // namespace

Result<Parts, std::string> options_of_url(std::string_view url, std::string_view schemes) {
  if (url.starts_with("jdbc:")) url.remove_prefix(5);
  const std::string scheme = lowercase(url.substr(0, url.find("://")));
  bool is_known = false;
  for (std::string_view rest = schemes; !rest.empty();) is_known = take_until(rest, ' ') == scheme || is_known;
  if (!is_known || scheme.size() == url.size())
    return Unexpected{"expected a URL that begins with " + std::string(take_until(schemes, ' ')) + "://"};
  // MongoDB's own library reads the whole of its connection string.
  if (scheme.starts_with("mongodb")) return Parts{{"uri", std::string(url)}};

  Parts parts;
  if (scheme == "rediss" || scheme == "valkeys") parts["tls.enabled"] = "true";
  std::string_view query = url.substr(scheme.size() + 3);
  std::string_view database = take_until(query, '?');
  std::string_view server = take_until(database, '/');
  std::string_view password;
  if (const std::size_t at = server.rfind('@'); at != std::string_view::npos) {
    password = server.substr(0, at);
    server.remove_prefix(at + 1);
  } else if (query.find('@') < query.find('=')) {
    return Unexpected{std::string(kEncodingHint)};
  }
  const std::string_view user = take_until(password, ':');
  if (database.find_first_of("/@#") != std::string_view::npos || !set_decoded(parts, "user", user) ||
      !set_decoded(parts, "password", password) || !set_decoded(parts, "database", database))
    return Unexpected{std::string(kEncodingHint)};
  if (auto problem = read_server(server, parts)) return Unexpected{std::move(*problem)};
  while (!query.empty())
    if (auto problem = read_parameter(take_until(query, '&'), parts)) return Unexpected{std::move(*problem)};
  return parts;
}

}  // namespace braid::connect::database
