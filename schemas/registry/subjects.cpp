// Braid, Apache-2.0.
//
// Subjects and their versions: reading and deleting.
#include <algorithm>

#include "schemas/registry/call.hpp"

namespace braid::schemas {
namespace {

/// Who may not see the subject learns nothing of what it has, but for the versions that references lead to.
SubjectVersion readable_version(Call& call) {
  if (!call.may_see(call.subject())) {
    const std::string& given = call.request.names.at(1);
    const bool is_number =
        !given.empty() && given.size() < 10 && given.find_first_not_of("0123456789") == std::string::npos;
    call.demand_reading({call.subject(), is_number ? std::stoi(given) : 0});
  }
  return call.version(call.flag("deleted"));
}

/// `leaves`: a version that goes with it. What is deleted softly is still read, so it holds on against the last step.
template <class Leaves>
void demand_unused(const Call& call, const SubjectVersion& at, Leaves leaves) {
  const bool is_for_good = call.flag("permanent");
  for (const SchemaId id : call.tables.referrers(at))
    for (const SubjectVersion& user : call.tables.find(id)->versions)
      if (!leaves(user) && (is_for_good || !call.tables.find(user)->deleted))
        throw Refusal{Code::referenced, "One or more references exist to version " + std::to_string(at.version) +
                                            " of " + call.shown_subject()};
}

void forget_subject(Call& call) {
  const std::string subject = call.subject();
  call.records.push_back(deleted_subject_record(subject, std::nullopt));
  if (call.tables.own_config(subject)) call.records.push_back(config_record(subject, std::nullopt));
  if (call.tables.own_mode(subject)) call.records.push_back(mode_record(subject, std::nullopt));
}

}  // namespace

Json list_subjects(Call& call) {
  std::string prefix = call.parameter("subjectPrefix");
  if (prefix.starts_with(":*:") || prefix.starts_with(":.:")) prefix.erase(0, 3);
  Json::Array names;
  for (const auto& [subject, versions] : call.tables.subjects())
    if (const auto name = call.said(subject); name && name->starts_with(prefix))
      if (call.lists(!latest_of(versions)) && call.may_see(subject)) names.emplace_back(*name);
  return call.page(std::move(names));
}

Json list_versions(Call& call) {
  const Versions& versions = call.tables.versions(call.subject());
  if (!latest_of(versions, call.lists(true))) call.throw_no_subject();
  Json::Array numbers;
  for (const auto& [number, version] : versions)
    if (call.lists(version.deleted))
      numbers.emplace_back(version.deleted && call.flag("deletedAsNegative") ? -number : number);
  return call.page(std::move(numbers));
}

Json get_version(Call& call) {
  return call.version_json(readable_version(call));
}

Json get_version_text(Call& call) {
  return call.text_of(call.tables.entry(*call.tables.find(readable_version(call))).content);
}

Json list_referrers(Call& call) {
  Json::Array ids;
  for (const SchemaId id : call.tables.referrers(call.version(true))) {
    const auto& users = call.tables.find(id)->versions;
    if (std::any_of(users.begin(), users.end(), [&](const SubjectVersion& user) {
          return call.lists(call.tables.find(user)->deleted) && call.may_see(user.subject);
        }))
      ids.emplace_back(id);
  }
  return call.page(std::move(ids));
}

Json delete_subject(Call& call) {
  const std::string subject = call.subject();
  const Versions& versions = call.tables.versions(subject);
  const bool is_for_good = call.flag("permanent"), is_deleted = !latest_of(versions);
  if (versions.empty()) call.throw_no_subject();
  if (is_deleted && !is_for_good)
    throw Refusal{Code::subject_soft_deleted,
                  "Subject " + call.shown_subject() + " was soft deleted. Set permanent=true to delete permanently"};
  if (!is_deleted && is_for_good)
    throw Refusal{Code::subject_not_soft_deleted,
                  "Subject " + call.shown_subject() + " was not deleted first before being permanently deleted"};
  call.demand_writable();
  Json::Array numbers;
  if (is_for_good) call.records.push_back(highest_id_record(call.tables.highest_id()));
  for (const auto& [number, version] : versions) {
    if (version.deleted != is_for_good) continue;
    demand_unused(call, {subject, number}, [&](const SubjectVersion& user) { return user.subject == subject; });
    if (is_for_good) call.records.push_back(version_tombstone({subject, number}));
    numbers.emplace_back(number);
  }
  if (is_for_good)
    forget_subject(call);
  else  // up to the highest of all, since this record takes the place of an earlier one
    call.records.push_back(deleted_subject_record(subject, latest_of(versions, true)));
  return numbers;
}

Json delete_version(Call& call) {
  const bool is_for_good = call.flag("permanent");
  const SubjectVersion at = call.version(is_for_good || call.version_number());
  const Version& version = *call.tables.find(at);
  const std::string which = "Subject " + call.shown_subject() + " Version " + std::to_string(at.version);
  if (version.deleted && !is_for_good)
    throw Refusal{Code::version_soft_deleted, which + " was soft deleted. Set permanent=true to delete permanently"};
  if (!version.deleted && is_for_good)
    throw Refusal{Code::version_not_soft_deleted, which + " was not deleted first before being permanently deleted"};
  call.demand_writable();
  demand_unused(call, at, [&](const SubjectVersion& user) { return user == at; });
  if (is_for_good) {
    call.records = {highest_id_record(call.tables.highest_id()), version_tombstone(at)};
    if (call.tables.versions(at.subject).size() == 1) forget_subject(call);
  } else {
    call.records = {version_record(at, version.id, call.tables.entry(version).content, true)};
  }
  return at.version;
}

}  // namespace braid::schemas
