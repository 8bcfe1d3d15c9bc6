// Braid, Apache-2.0.
#include "schemas/registry/tables.hpp"

#include <algorithm>

namespace braid::schemas {
namespace {

std::size_t bytes_of(const std::string& subject) {
  return 300 + 2 * subject.size();
}

std::size_t bytes_of(const Content& content) {
  std::size_t bytes = 600 + content.text.size() + content.metadata.size() + content.rule_set.size();
  for (const Reference& reference : content.references) bytes += reference.name.size() + bytes_of(reference.to.subject);
  return bytes;
}

template <class Table, class Key>
const typename Table::mapped_type* row_of(const Table& table, const Key& key) {
  const auto at = table.find(key);
  return at == table.end() ? nullptr : &at->second;
}

}  // namespace

bool Tables::apply(std::string_view key, std::optional<std::string_view> value) {
  try {
    const Json said = value ? parse_schema_json(*value) : Json();
    apply_json(parse_schema_json(key), value ? &said : nullptr);
    return true;
  } catch (const Refusal&) {
    return false;
  }
}

void Tables::apply_json(const Json& key, const Json* value) {
  const std::string type = key.text("keytype"), subject = key.text("subject");
  if (subject.starts_with(":.")) invalid("a context has ids of its own");
  if (type == "SCHEMA") {
    const SubjectVersion at{subject, number_in(key, "version")};
    if (!value) return erase(at);
    const Json* deleted = value->find("deleted");
    const Version version{number_in(*value, "id"), deleted && *deleted == Json(true)};
    if (subject.empty() || at.version < 1 || version.id < 0) invalid("it has no place");
    put(at, version, read_content(*value));
  } else if (type == "CONFIG") {
    std::optional<Config> config;
    if (value) config.emplace().level = level_named(value->text("compatibilityLevel"));
    if (const Json* flag = value ? member_of(*value, "normalize") : nullptr) config->normalize = *flag == Json(true);
    set(configs_, subject, config);
  } else if (type == "MODE") {
    set(modes_, subject, value ? mode_named(value->text("mode")) : std::nullopt);
  } else if (type == "DELETE_SUBJECT") {
    const VersionNumber up_to = value ? number_in(*value, "version") : 0;
    if (const auto at = subjects_.find(subject); at != subjects_.end())
      for (auto& [number, version] : at->second) version.deleted |= number <= up_to;
  } else if (type == "CLEAR_SUBJECT") {
    std::vector<SubjectVersion> cleared;
    for (const auto& [name, all] : subjects_)
      for (const auto& [number, version] : all)
        if (value && version.deleted && (subject.empty() || subject == name)) cleared.push_back({name, number});
    for (const SubjectVersion& at : cleared) erase(at);
  } else if (type == "NOOP") {
    if (value) highest_id_ = std::max(highest_id_, number_in(*value, "highestId"));
  } else {
    invalid("the key is of another type");
  }
}

void Tables::put(const SubjectVersion& at, Version version, Content content) {
  erase(at);
  const auto [place, is_new] = entries_.try_emplace(version.id);
  Entry& entry = place->second;
  if (is_new) {
    entry.content = std::move(content);
    entry.guid = guid_of(entry.content);
    guids_.emplace(entry.guid, version.id);
    for (const Reference& reference : entry.content.references) referrers_[reference.to].insert(version.id);
    bytes_ += bytes_of(entry.content);
  }
  entry.versions.insert(at);
  subjects_[at.subject][at.version] = version;
  bytes_ += bytes_of(at.subject);
  by_tenant_.add(at.subject, static_cast<std::int64_t>(bytes_of(at.subject) + bytes_of(entry.content)));
  highest_id_ = std::max(highest_id_, version.id);
}

void Tables::erase(const SubjectVersion& at) {
  if (!find(at)) return;
  const SchemaId id = find(at)->id;
  subjects_[at.subject].erase(at.version);
  if (subjects_[at.subject].empty()) subjects_.erase(at.subject);
  bytes_ -= bytes_of(at.subject);
  Entry& entry = entries_.at(id);
  by_tenant_.add(at.subject, -static_cast<std::int64_t>(bytes_of(at.subject) + bytes_of(entry.content)));
  entry.versions.erase(at);
  if (!entry.versions.empty()) return;
  for (const Reference& reference : entry.content.references) {
    referrers_[reference.to].erase(id);
    if (referrers_[reference.to].empty()) referrers_.erase(reference.to);
  }
  guids_.erase({entry.guid, id});
  bytes_ -= bytes_of(entry.content);
  entries_.erase(id);
}

template <class T>
void Tables::set(std::map<std::string, T>& table, const std::string& subject, std::optional<T> value) {
  by_tenant_.add(subject, (value.has_value() - table.contains(subject)) * static_cast<std::int64_t>(bytes_of(subject)));
  bytes_ -= table.erase(subject) * bytes_of(subject);
  if (!value) return;
  table.emplace(subject, *value);
  bytes_ += bytes_of(subject);
}

const Versions& Tables::versions(const std::string& subject) const {
  static const Versions none;
  const Versions* found = row_of(subjects_, subject);
  return found ? *found : none;
}

const Version* Tables::find(const SubjectVersion& at) const {
  return row_of(versions(at.subject), at.version);
}

const Entry* Tables::find(SchemaId id) const {
  return row_of(entries_, id);
}

std::vector<SchemaId> Tables::ids_of(const std::string& guid) const {
  std::vector<SchemaId> ids;
  for (auto at = guids_.lower_bound({guid, 0}); at != guids_.end() && at->first == guid; ++at)
    ids.push_back(at->second);
  return ids;
}

const std::set<SchemaId>& Tables::referrers(const SubjectVersion& at) const {
  static const std::set<SchemaId> none;
  const auto* found = row_of(referrers_, at);
  return found ? *found : none;
}

std::optional<Config> Tables::own_config(const std::string& subject) const {
  const Config* found = row_of(configs_, subject);
  return found ? std::optional(*found) : std::nullopt;
}

std::optional<Mode> Tables::own_mode(const std::string& subject) const {
  const Mode* found = row_of(modes_, subject);
  return found ? std::optional(*found) : std::nullopt;
}

Config Tables::config(const std::string& subject) const {
  const Config own = own_config(subject).value_or(Config{}), general = own_config("").value_or(Config{});
  return {own.level       ? own.level
          : general.level ? general.level
                          : level_named("BACKWARD"),
          own.normalize ? own.normalize : general.normalize};
}

Mode Tables::mode(const std::string& subject) const {
  const Mode general = own_mode("").value_or(Mode::read_write);
  return general == Mode::read_only_override ? general : own_mode(subject).value_or(general);
}

}  // namespace braid::schemas
