// Braid, Apache-2.0.
//
// The files of examples/new/, which the build puts into the program (cmake/EmbedExtensionTemplate.cmake).
#pragma once

#include <span>
#include <string_view>

namespace braid::cli {

struct TemplateFile {
  std::string_view name, text;
};

std::span<const TemplateFile> extension_template();

}  // namespace braid::cli
