// Braid, Apache-2.0.
//
// Schemas by their ids. One that the caller may not read is one that is not there.
#include <utility>

#include "config/units.hpp"
#include "schemas/registry/call.hpp"

namespace braid::schemas {
namespace {

[[noreturn]] void throw_no_schema(const Call& call) {
  throw Refusal{Code::no_schema, "Schema " + in_quotes(call.request.names.front()) + " not found"};
}

const Entry& entry_in_path(Call& call) {
  const auto id = parse_integer(call.request.names.front());
  const Entry* entry = id && std::in_range<SchemaId>(*id) ? call.tables.find(static_cast<SchemaId>(*id)) : nullptr;
  if (!entry || !call.may_read(*entry)) throw_no_schema(call);
  return *entry;
}

std::vector<SubjectVersion> listed_versions(Call& call) {
  std::vector<SubjectVersion> listed;
  for (const SubjectVersion& at : entry_in_path(call).versions)
    if (call.lists(call.tables.find(at)->deleted) && call.may_see(at.subject))
      listed.push_back({std::string(*call.said(at.subject)), at.version});
  return listed;
}

}  // namespace

Json list_languages(Call&) {
  return Json::Array{"JSON", "PROTOBUF", "AVRO"};
}

Json list_contexts(Call&) {
  return Json::Array{"."};
}

Json list_schemas(Call& call) {
  std::string prefix = call.parameter("subjectPrefix");
  if (prefix.starts_with(":*:") || prefix.starts_with(":.:")) prefix.erase(0, 3);
  const bool even_deleted = call.flag("deleted"), latest_only = call.flag("latestOnly");
  std::vector<std::pair<const std::string*, VersionNumber>> all;
  for (const auto& [subject, versions] : call.tables.subjects()) {
    if (const auto name = call.said(subject); !name || !name->starts_with(prefix) || !call.may_see(subject)) continue;
    const auto latest = latest_of(versions, even_deleted);
    for (const auto& [number, version] : versions)
      if (latest_only ? number == latest : even_deleted || !version.deleted) all.emplace_back(&subject, number);
  }
  Json::Array list;
  for (const auto& [subject, number] : call.page(std::move(all))) list.push_back(call.version_json({*subject, number}));
  return list;
}

Json get_schema(Call& call) {
  Json::Object object;
  call.add_entry(object, entry_in_path(call));
  if (call.flag("fetchMaxId")) object.emplace_back("maxId", call.tables.highest_id());
  return object;
}

Json get_schema_text(Call& call) {
  return call.text_of(entry_in_path(call).content);
}

Json get_schema_by_guid(Call& call) {
  for (const SchemaId id : call.tables.ids_of(call.request.names.front())) {
    if (!call.may_read(*call.tables.find(id))) continue;
    Json::Object object;
    call.add_entry(object, *call.tables.find(id));
    return object;
  }
  throw_no_schema(call);
}

Json list_subjects_of_schema(Call& call) {
  Json::Array names;
  for (const SubjectVersion& at : listed_versions(call))
    if (names.empty() || names.back() != Json(at.subject)) names.emplace_back(at.subject);
  return call.page(std::move(names));
}

Json list_versions_of_schema(Call& call) {
  Json::Array list;
  for (const SubjectVersion& at : call.page(listed_versions(call)))
    list.emplace_back(Json::Object{{"subject", at.subject}, {"version", at.version}});
  return list;
}

}  // namespace braid::schemas
