// Braid, Apache-2.0.
//
// The model behind `braid apply`, `braid export` and the operator. A resource is one topic, user, ACL or the like. It
// has the same canonical form whether it comes from a file or from a broker, so that the two can be compared.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "config/json.hpp"
#include "config/secrets.hpp"

namespace braid::cli::declarative {

class Kind;
class Target;

/// An error in a declaration, and where it is.
struct Problem {
  std::string file;
  int line = 0;
  std::string text;
};

/// Thrown while a declaration is checked. `field` is a dotted path, or empty for the whole declaration.
struct Invalid {
  std::string field, text;
};

struct Source {
  std::string file = {};
  std::map<std::string, int> lines = {};  ///< By dotted path. The empty path is the declaration's first line.

  Problem problem(const Invalid& invalid) const;
};

/// One item of a file, or the spec of a custom resource, before it is checked.
struct Declaration {
  const Kind* kind;
  Json fields;
  Source source = {};
};

struct Resource {
  const Kind* kind = nullptr;
  std::string id = {};  ///< The kind's name and the identifying fields, as in `queue / jobs`.
  Json spec = {};       ///< The canonical form, which omits fields that have their default.
  Source source = {};
  std::string secret = {};    ///< A password that is still to be set. It is never printed.
  std::string instance = {};  ///< The broker's own id, where it has one.
  std::int64_t rank = 0;      ///< Resources of one kind are created by ascending rank, and deleted in reverse.
  bool is_implicit = false;   ///< It is built in, transient or at its default, so an export omits it.
  std::vector<std::string_view> left_open = {};  ///< The omitted fields that keep the broker's value.
  bool is_empty = false;                         ///< It is a queue that is known to have no messages.

  /// Returns a field of the spec, or its default.
  const Json& get(std::string_view field) const;
  std::string text(std::string_view field) const;
  /// Replaces a field, and keeps the spec canonical. The id does not change.
  void set(std::string_view field, const Json& value);
};

struct Change {
  enum class Action { create, update, remove, keep };

  Action action;
  Resource resource;     ///< As wanted, or as it is on the broker if it is to be removed or kept.
  Json before = {};      ///< The spec that an update replaces.
  std::string why = {};  ///< Why pruning keeps it, or else how the change can delete messages.
  bool is_done = false;
};

/// What the broker will have once the files are applied.
struct Outlook {
  Target& target;
  std::map<std::string, Resource> wanted = {};
  std::set<std::string> changing = {};  ///< The ids of the resources that are known to be created or updated.
  /// By the id of an exchange, a queue whose dead letters go there. It is filled at its first use.
  mutable std::optional<std::map<std::string, std::string>> dead_letter_sources = {};

  /// Returns the wanted resource, or else the broker's, or else null.
  const Resource* find(const std::string& id) const;
};

/// Returns the value of `${env:NAME}` or `${file:PATH}`, or throws Invalid.
using ReadReference = std::function<std::string(const std::string& field, const std::string& reference)>;

enum class FieldType { text, integer, boolean, text_list, text_map, mapping, list };

struct Field {
  std::string_view name;
  FieldType type;
  Json fallback = {};  ///< The default. Null means that the field has none.
  bool is_required = false;
  /// Omitting it keeps the broker's value. This is for what an operator sets in an incident, or what confines a user.
  bool is_kept = false;
};

inline Field kept_field(std::string_view name, FieldType type, const Json& fallback) {
  return {.name = name, .type = type, .fallback = fallback, .is_kept = true};
}

/// Everything that differs between topics, users and the other kinds. A kind has no state.
class Kind {
 public:
  Kind(std::string_view kind_name, std::string_view section_name, std::vector<std::string_view> key_fields,
       std::vector<Field> all_fields)
      : name(kind_name), section(section_name), key(std::move(key_fields)), fields(std::move(all_fields)) {}
  virtual ~Kind() = default;

  const std::string_view name, section;
  const std::vector<std::string_view> key;  ///< The fields that make up the id.
  const std::vector<Field> fields;

  /// Checks all that can be checked without a broker. Throws Invalid.
  virtual std::vector<Resource> declare(const Json& given, const ReadReference& read) const;
  /// Returns the ids of the resources that this one refers to.
  virtual std::vector<std::string> needs(const Resource&) const { return {}; }
  /// Returns true if those resources do not have to exist.
  virtual bool has_optional_needs() const { return false; }
  /// Returns how the change can delete messages after the `earlier` ones have been made, or an empty text.
  virtual std::string deletion_by(const Outlook&, const Change&, std::span<const Change> /*earlier*/) const {
    return {};
  }

  virtual std::vector<Resource> list(Target& target) const = 0;
  /// Checks `wanted` against the broker, and copies from `live` what the declaration leaves open. Throws Invalid.
  virtual void check(const Outlook&, Resource& /*wanted*/, const Resource* /*live*/) const {}
  virtual void put(Target& target, Change& change) const = 0;
  /// Creates and updates resources, and marks each change that succeeds as done.
  virtual void put_all(Target& target, std::span<Change> changes) const;
  virtual void remove(Target& target, const Resource& live) const = 0;

  /// Makes a resource from those members of `object` that are fields of this kind.
  Resource make(const Json& object) const;

 protected:
  /// Checks a new resource, and may normalize it. Throws Invalid.
  virtual void validate(Resource&, const ReadReference&) const {}
  /// Checks the names and types of the fields, and converts numbers and booleans where a field is a text.
  Json typed(const Json& given) const;
};

/// All kinds, in the order in which they are created.
std::span<const Kind* const> kinds();
/// Takes a kind's name or a resource's id. Returns null if there is no such kind.
const Kind* kind_of(std::string_view id);
std::string id_of(std::string_view kind, const std::vector<Json>& key);

/// Returns a string, number or boolean as text, and nothing for any other value.
std::optional<std::string> scalar_text(const Json& value);
/// The members of an object, or none.
const Json::Object& members_of(const Json& object);
/// Returns `object` with that member replaced or added. A null value removes the member.
Json with_member(const Json& object, std::string_view name, const Json& value);
/// Returns the value with sorted members and parsed numbers, as it would come back from the broker.
Json canonical(const Json& value);

}  // namespace braid::cli::declarative
