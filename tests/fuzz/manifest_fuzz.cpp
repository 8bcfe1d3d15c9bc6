// Braid, Apache-2.0.
//
// A file of `braid apply` from any text. Each error has a line, and what is accepted can be exported and read again.
#include <cstdlib>

#include "apps/braid/declarative/manifest.hpp"

/// As in settings_fuzz.cpp.
extern "C" const char* __lsan_default_suppressions() {  // NOLINT(bugprone-reserved-identifier)
  return "leak:libfyaml";
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::cli::declarative;
  const ReadReference read = [](const std::string&, const std::string&) { return "\"string\""; };
  Manifest first, second;
  first.add_file("first", {reinterpret_cast<const char*>(data), size}, read);
  for (const Problem& problem : first.problems)
    if (problem.line < 1 || problem.text.empty()) std::abort();
  second.add_file("second", write_manifest(first.resources), read);
  if (second.problems.empty() && second.resources.size() != first.resources.size()) std::abort();
  return 0;
}
