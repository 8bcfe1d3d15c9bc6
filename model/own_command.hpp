// Braid, Apache-2.0.
#pragma once

#include <sys/auxv.h>

#include <cstddef>
#include <fstream>
#include <string>
#include <vector>

namespace braid {

/// Returns the first arguments for starting this program again through /proc/self/exe. The tar starts it as
/// "LOADER --library-path FOLDER PROGRAM", and then that link names the loader.
inline std::vector<std::string> own_command() {
  std::vector<std::string> words;
  std::ifstream own("/proc/self/cmdline");
  const std::size_t count = ::getauxval(AT_BASE) == 0 ? 4 : 1;
  for (std::string word; words.size() < count && std::getline(own, word, '\0');) words.push_back(word);
  return words;
}

}  // namespace braid
