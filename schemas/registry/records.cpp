// Braid, Apache-2.0.
#include "schemas/registry/records.hpp"

namespace braid::schemas {
namespace {

Record record_about(const char* type, const std::string& subject, std::optional<Json::Object> value) {
  const Json name = subject.empty() ? Json() : Json(subject);
  Record record{to_json(Json::Object{{"keytype", type}, {"subject", name}, {"magic", 0}}), std::nullopt};
  if (!value) return record;
  if (!subject.empty()) value->emplace(value->begin(), "subject", name);
  record.value = to_json(std::move(*value));
  return record;
}

}  // namespace

Record version_tombstone(const SubjectVersion& at) {
  return {to_json(Json::Object{{"keytype", "SCHEMA"}, {"subject", at.subject}, {"version", at.version}, {"magic", 1}}),
          std::nullopt};
}

Record version_record(const SubjectVersion& at, SchemaId id, const Content& content, bool deleted) {
  Json::Object value{{"subject", at.subject}, {"version", at.version}, {"id", id}};
  add_content(value, content);
  value.emplace_back("deleted", deleted);
  return {version_tombstone(at).key, to_json(std::move(value))};
}

Record deleted_subject_record(const std::string& subject, std::optional<VersionNumber> up_to) {
  return record_about("DELETE_SUBJECT", subject,
                      up_to ? std::optional(Json::Object{{"version", *up_to}}) : std::nullopt);
}

Record config_record(const std::string& subject, const std::optional<Config>& config) {
  std::optional<Json::Object> value;
  if (config) add_config(value.emplace(), *config);
  return record_about("CONFIG", subject, std::move(value));
}

Record mode_record(const std::string& subject, std::optional<Mode> mode) {
  return record_about("MODE", subject, mode ? std::optional(Json::Object{{"mode", to_string(*mode)}}) : std::nullopt);
}

Record highest_id_record(SchemaId id) {
  return {to_json(Json::Object{{"keytype", "NOOP"}, {"magic", 0}}), to_json(Json::Object{{"highestId", id}})};
}

}  // namespace braid::schemas
