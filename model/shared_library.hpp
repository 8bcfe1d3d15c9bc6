// Braid, Apache-2.0.
//
// A library that is loaded by its first use: who never needs it neither installs it, nor waits for it, nor holds it.
//
//   struct Pq : SharedLibrary {
//     Pq() : SharedLibrary({"libpq.so.5"}) {}
//     BRAID_SYMBOL(PQconnectdb);
//   };
//   static const Pq pq;  // then pq.is_whole(), pq.PQconnectdb(...)
#pragma once

#include <dlfcn.h>

#include <initializer_list>

namespace braid {

class SharedLibrary {
 public:
  /// The first of these that is there. It stays loaded.
  explicit SharedLibrary(std::initializer_list<const char*> files) {
    for (const char* each : files)
      if (!handle_) handle_ = ::dlopen(each, RTLD_NOW | RTLD_LOCAL);
    is_whole_ = handle_ != nullptr;
  }
  /// It is there, with all that was looked for. Else none of it may be called.
  bool is_whole() const { return is_whole_; }

 protected:
  void* find_symbol(const char* name) {
    void* const found = handle_ ? ::dlsym(handle_, name) : nullptr;
    is_whole_ = is_whole_ && found;
    return found;
  }

 private:
  void* handle_ = nullptr;
  bool is_whole_;
};

}  // namespace braid

/// A member of a SharedLibrary with the name and type of that function.
#define BRAID_SYMBOL(name) decltype(&::name) name = reinterpret_cast<decltype(&::name)>(find_symbol(#name))
