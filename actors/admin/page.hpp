// Braid, Apache-2.0.
//
// The page: the files of page/, which the build puts into the binary (cmake/EmbedPage.cmake). They are for anybody,
// since they say nothing of this broker, and the form to log in is among them.
#pragma once

#include <span>
#include <string_view>

namespace braid {

struct AdminRoute;
std::span<const AdminRoute> page_routes();

inline bool is_page_path(std::string_view path) {
  return path == "/" || path.starts_with("/page/");
}

/// `path` is below page/, such as "lib/dom.js". Empty when there is no such file.
std::string_view page_file(std::string_view path);

/// Its own files and calls, and no text that becomes markup.
inline constexpr std::string_view kPagePolicy =
    "script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "require-trusted-types-for 'script'";

}  // namespace braid
