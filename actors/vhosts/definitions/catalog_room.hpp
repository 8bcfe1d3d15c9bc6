// Braid, Apache-2.0.
//
// What definitions take of the catalog's file.
#pragma once

#include <algorithm>
#include <map>

#include "persistence/catalog/definitions.hpp"
#include "persistence/catalog/room.hpp"

namespace braid::amqp {

class CatalogRoom {
 public:
  /// Each edit once, when it is made or found at a start.
  void note(const DefinitionEdit& edit) {
    const std::uint64_t row =
        edit.key.size() + (edit.value ? edit.value->size() : 0) + bytes_in_catalog(edit.key.size());
    // A binding is all key, and is only stored when it is new: the many of them need not be remembered.
    if (edit.kind == DefinitionKind::amqp_binding) {
      bytes_ = edit.value ? bytes_ + row : bytes_ - std::min(bytes_, row);
      return;
    }
    std::pair name(edit.kind, edit.key.str());
    if (const auto former = others_.extract(name)) bytes_ -= std::min(bytes_, former.mapped());
    if (edit.value) bytes_ += others_[std::move(name)] = row;
  }

  std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint64_t bytes_ = 0;
  std::map<std::pair<DefinitionKind, std::string>, std::uint64_t> others_;
};

}  // namespace braid::amqp
