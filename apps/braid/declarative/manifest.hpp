// Braid, Apache-2.0.
//
// The files of `braid apply` and `braid export` (docs/reference/resources.md). Nothing here needs a broker.
#pragma once

#include "apps/braid/declarative/resource.hpp"

namespace braid::cli::declarative {

struct Manifest {
  std::vector<Resource> resources;
  std::vector<Problem> problems;

  /// Adds the resources of a file, which may have several YAML documents.
  void add_file(const std::string& file, std::string_view text, const ReadReference& read);
  void add(const Declaration& declaration, const ReadReference& read);
};

/// Returns a file that declares these resources. Resources of one kind must be adjacent.
std::string write_manifest(std::span<const Resource> resources);

/// Returns null if the text is not one valid YAML document.
Json json_of_yaml(std::string_view text);
/// Like `to_yaml`, but a text of several lines becomes a block.
std::string yaml_text(const Json& value);

/// Reads references on this machine. A relative path begins at the directory of `file`.
ReadReference references_of(const std::string& file);

}  // namespace braid::cli::declarative
