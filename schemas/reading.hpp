// Braid, Apache-2.0.
//
// From a topic's settings and a payload to its schema, and what that says of it. Nothing here asks the registry: who
// calls has some answers of it, is told which one is missing, and calls again.
#pragma once

#include <map>

#include "config/topic_settings.hpp"
#include "schemas/payload.hpp"
#include "schemas/registry/types.hpp"

namespace braid::schemas {

/// A question to the registry: about a subject, by its whole name, or without one about an id.
struct Wanted {
  std::string subject = {};
  SchemaId id = 0;
  friend auto operator<=>(const Wanted&, const Wanted&) = default;
};

/// Its answer; empty when there is no such thing.
struct Found {
  std::map<SchemaId, bool> is_deleted = {};  ///< the schemas of a subject
  SchemaId latest = 0;
  std::shared_ptr<const PayloadReader> reader = {};  ///< of an id
  std::string problem = {};                          ///< there is no answer, or the schema is of no use
};
using Known = std::map<Wanted, std::shared_ptr<const Found>>;

struct Question {
  enum class Is : std::uint8_t {
    check,       ///< key and value, as far as `checks` ask for it
    decode,      ///< the key if it is given, else the value, if it has a schema
    by_subject,  ///< the value has to fit a schema of the subject, and is decoded
  };
  Is is;
  std::string_view name;  ///< whole: of the topic, or of the subject
  SchemaChecks checks = {};
  std::optional<std::string_view> key = {}, value = {};  ///< what is null has no schema, and passes
  std::string_view message_name = {};
};

struct Reading {
  enum class Is : std::uint8_t {
    plain,       ///< there is nothing to decode
    fits,        ///< with `json`, unless it was only checked
    mismatch,    ///< with `reason`
    unreadable,  ///< likewise, and not the payload's fault: there is no schema to hold it against
    too_much,    ///< likewise: for the work that it was given
    wants,       ///< with `wanted`
  };
  Is is = Is::plain;
  std::string reason = {};  ///< ASCII
  Wanted wanted = {};
  std::string json = {};  ///< a text: a large tree would take its time to fall, on a loop
  SchemaId id = 0;
  Language language = Language::json;
  std::string type_marks = {};                ///< The logical types in `json`.
  std::shared_ptr<const Json> row_type = {};  ///< Of a decoded value that has a schema, also if it is `plain`.
};

/// False when decoding would say `plain`, without a look at any schema.
inline bool may_have_schema(const SchemaChecks& checks, std::string_view value) {
  return checks.format != SchemaChecks::Format::confluent || (value.size() >= 5 && value.front() == 0);
}

/// All that it gets off a loop: a tenth of a second for a small payload, two for the largest.
Work work_for(const Question& question);
Reading read_payload(const Question& question, const Known& known, Work& work);

}  // namespace braid::schemas
