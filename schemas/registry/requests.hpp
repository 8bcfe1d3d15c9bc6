// Braid, Apache-2.0.
//
// The requests of Confluent's REST interface as functions from the tables to an answer and the records that it stands
// for. They know nothing of HTTP's framing, of threads or of the log.
#pragma once

#include <map>
#include <memory>

#include "schemas/registry/records.hpp"
#include "security/rights.hpp"

namespace braid::schemas {

class Call;
class Tables;
struct Found;
using Handler = Json (*)(Call&);

struct Request {
  Handler handler = nullptr;
  std::vector<std::string> names = {};  ///< from the path: a subject or an id, then a version
  std::map<std::string, std::string> query = {};
  std::shared_ptr<const Json> body = std::make_shared<const Json>();
  /// What the route says of the subject in the path has been checked. These decide the rest: lists, ids, references.
  security::Rights rights = security::Rights::unlimited();
  bool has_room = true;         ///< else nothing is taken that makes the tables grow
  std::string over_quota = {};  ///< If it is set, likewise, for this reason.
};

/// What a caller was found to lack.
struct Denial {
  security::Verb verb;
  std::optional<std::string> topic;  ///< nothing: on the cluster
};

struct Reply {
  int status = 200;
  std::string text;                  ///< JSON, or a schema as it is
  std::vector<Record> records = {};  ///< the reply holds once these are durable, all or none
  std::optional<Denial> denial = {};
  std::shared_ptr<const Found> found = {};  ///< of `find_subject` and `find_reader`
};

/// May take two seconds. Beside one request that has a body or deletes, others may run on other threads.
Reply answer(const Tables& tables, const Request& request);
Reply error_reply(Code code, std::string message);
Json error_body(std::int32_t code, std::string message);

/// The topic whose rules count for a subject: `orders` for `orders-key` and `orders-value`, else one of its own name.
std::string_view topic_of(std::string_view subject);

// subjects.cpp
Json list_subjects(Call& call);
Json list_versions(Call& call);
Json get_version(Call& call);
Json get_version_text(Call& call);
Json list_referrers(Call& call);
Json delete_subject(Call& call);
Json delete_version(Call& call);
// ids.cpp
Json list_languages(Call& call);
Json list_contexts(Call& call);
Json list_schemas(Call& call);
Json get_schema(Call& call);
Json get_schema_text(Call& call);
Json get_schema_by_guid(Call& call);
Json list_subjects_of_schema(Call& call);
Json list_versions_of_schema(Call& call);
// lookups.cpp: for the broker itself, with a whole name or an id (schemas/reading.hpp)
Json find_subject(Call& call);
Json find_reader(Call& call);
// registration.cpp
Json register_schema(Call& call);
Json look_up_schema(Call& call);
Json test_compatibility(Call& call);
// settings.cpp: of the subject in the path, or without one of the registry
Json get_config(Call& call);
Json set_config(Call& call);
Json delete_config(Call& call);
Json get_mode(Call& call);
Json set_mode(Call& call);
Json delete_mode(Call& call);

}  // namespace braid::schemas
