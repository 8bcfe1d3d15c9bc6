// Braid, Apache-2.0.
//
// The text of a JSON Schema with those that it names as references, and where each `$ref` leads among them. Nothing is
// ever fetched.
#pragma once

#include <deque>

#include "schemas/json/json_schema.hpp"

namespace braid::schemas::json {

class Documents {
 public:
  /// A document, or a part of one that has an `$id`.
  struct Resource {
    std::string uri;
    const Json* root;
    const Json* document;
    bool refs_stand_alone = false;  ///< up to draft 7 nothing counts beside a `$ref`
    /// By their names; that of `$recursiveAnchor` is empty.
    std::map<std::string, const Json*> dynamic_anchors = {};
  };

  Documents(std::string_view text, std::span<const Import> imports, Work& work);

  const Json& own() const { return documents_.back(); }
  const Resource& home_of(const Json& object) const { return *homes_.at(&object); }
  /// `in`: the object that has the reference.
  const Json& resolve(const std::string& reference, const Json& in, Work& work) const;

 private:
  /// What an object is: only in a schema is `$id` a keyword.
  enum class Role : std::uint8_t { schema, names, data };

  void add_document(std::string_view name, std::string_view text, Work& work);
  void find_addresses(const Json& value, Role role, Resource& around, Work& work);
  Resource& note_addresses(const Json& schema, Resource& around, Work& work);

  std::deque<Json> documents_;
  std::deque<Resource> resources_;
  std::map<std::string, const Json*> addresses_;
  std::map<const Json*, const Resource*> homes_;
};

[[noreturn]] void wrong(std::string_view keyword, const Json& value);

template <class T>
const T& as(std::string_view keyword, const Json& value) {
  if (!value.get<T>()) wrong(keyword, value);
  return *value.get<T>();
}

Types type_named(const Json& name);
Types type_of(const Json& value);

}  // namespace braid::schemas::json
