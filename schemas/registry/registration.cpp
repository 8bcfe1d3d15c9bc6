// Braid, Apache-2.0.
//
// The requests that bring a schema: to register it, to find it, to ask whether it would be taken.
#include <algorithm>
#include <limits>

#include "schemas/payload.hpp"
#include "schemas/registry/call.hpp"
#include "security/crypto.hpp"

namespace braid::schemas {
namespace {

/// The schema of a request.
struct Offer {
  Content content;  ///< with the text as it would be kept
  std::unique_ptr<Schema> schema;
  bool is_normalized = false;
  std::string digest;
};

std::string digest_of(std::string_view text) {
  return security::digest(security::Hash::sha256, text);
}

void check_size(const Content& content) {
  if (content.text.size() + content.metadata.size() + content.rule_set.size() > kMaxSchemaBytes)
    throw Refusal{Code::too_large, "The schema is longer than " + std::to_string(kMaxSchemaBytes) + " bytes"};
}

/// A reference gives leave to read what it leads to, so it needs that leave itself.
void resolve_references(Call& call, Content& content, bool even_deleted) {
  std::set<std::string_view> names;
  for (auto& [name, to] : content.references) {
    if (name.empty() || name.size() > kMaxNameBytes || !names.insert(name).second)
      invalid("the name " + in_quotes(name) + " of a reference is empty, too long or there twice");
    to.subject = call.whole(to.subject);
    if (to.version == -1 && call.may_see(to.subject))
      to.version = latest_of(call.tables.versions(to.subject)).value_or(0);
    call.demand_reading(to);
    if (const Version* version = call.tables.find(to); !version || (version->deleted && !even_deleted))
      invalid("the reference " + in_quotes(name) + " leads to no version");
  }
}

/// `is_import`: it was kept elsewhere, and keeps its spelling, and with that its GUID.
Offer read_offer(Call& call, bool is_import = false) {
  Offer offer{read_content(*call.request.body), nullptr, false, {}};
  Content& content = offer.content;
  check_size(content);
  resolve_references(call, content, is_import);
  offer.is_normalized =
      call.flag("normalize") || (!is_import && call.tables.config(call.subject()).normalize.value_or(false));
  offer.schema = call.parse(content);
  if (offer.is_normalized) {
    content.text = offer.schema->normalized(call.work);
    // Avro's references are read in their order.
    if (content.language != Language::avro) std::sort(content.references.begin(), content.references.end());
    offer.schema = call.parse(content);
  } else if (!is_import || content.language == Language::protobuf) {
    content.text = offer.schema->text();
  }
  check_size(content);
  offer.digest = digest_of(offer.is_normalized ? content.text : offer.schema->identity());
  return offer;
}

/// Serializers send neither metadata nor rules, and mean the schema whichever it has.
bool is_same(Call& call, const Offer& offer, const Entry& entry) {
  const Content &given = offer.content, &kept = entry.content;
  call.work.spend(5 + 5 * given.references.size());
  if (given.language != kept.language || (!given.metadata.empty() && given.metadata != kept.metadata) ||
      (!given.rule_set.empty() && given.rule_set != kept.rule_set) ||
      std::set(given.references.begin(), given.references.end()) !=
          std::set(kept.references.begin(), kept.references.end()))
    return false;
  if (given.text == kept.text) return true;
  std::string& digest = entry.digests[offer.is_normalized];
  try {
    if (digest.empty())
      digest = digest_of(offer.is_normalized ? call.parse(kept)->normalized(call.work) : call.parse(kept)->identity());
  } catch (const Refusal& refusal) {
    if (refusal.code != Code::invalid_schema) throw;
    digest = "none";  // another registry has taken it
  }
  return digest == offer.digest;
}

/// A class that Avro generates has its schema with all references written out, and its serializer sends that.
bool is_written_out(Call& call, const Offer& offer, const Content& kept) {
  const Content& given = offer.content;
  if (given.language != Language::avro || kept.language != Language::avro || !given.references.empty() ||
      kept.references.empty() || (!given.metadata.empty() && given.metadata != kept.metadata) ||
      (!given.rule_set.empty() && given.rule_set != kept.rule_set))
    return false;
  try {
    const std::string text = call.parse(kept)->resolved(call.work);
    return given.text == (offer.is_normalized ? to_json(sorted(parse_schema_json(text))) : text);
  } catch (const Refusal& refusal) {
    if (refusal.code != Code::invalid_schema) throw;
    return false;
  }
}

/// The latest version of the subject that is this schema.
std::optional<SubjectVersion> find_offer(Call& call, const Offer& offer, bool even_deleted) {
  const Versions& versions = call.tables.versions(call.subject());
  for (auto at = versions.rbegin(); at != versions.rend(); ++at)
    if ((even_deleted || !at->second.deleted) && is_same(call, offer, call.tables.entry(at->second)))
      return SubjectVersion{call.subject(), at->first};
  for (auto at = versions.rbegin(); at != versions.rend(); ++at)
    if ((even_deleted || !at->second.deleted) && is_written_out(call, offer, call.tables.entry(at->second).content))
      return SubjectVersion{call.subject(), at->first};
  return std::nullopt;
}

std::vector<std::string> objections_of(Call& call, const Offer& offer, const SubjectVersion& at, const Level& level) {
  if (!level.new_reads_old && !level.old_reads_new) return {};
  const Content& kept = call.tables.entry(*call.tables.find(at)).content;
  const std::string old = "version " + std::to_string(at.version);
  if (kept.language != offer.content.language)
    return {"SCHEMA_TYPE_CHANGED: " + old + " is of the schemaType " + std::string(to_string(kept.language))};
  std::unique_ptr<Schema> before;
  try {
    before = call.parse(kept);
  } catch (Refusal& refusal) {
    refusal.message += " (in " + old + ")";
    throw;
  }
  std::vector<std::string> objections;
  const auto add = [&](const Breaks& breaks, const std::string& roles) {
    for (const Break& one : breaks)
      objections.push_back(one.kind + " at " + one.path + ": " + one.what + " (" + roles + ")");
  };
  if (level.new_reads_old)
    add(offer.schema->breaks_reading(*before, call.work), "reader: the new schema, writer: " + old);
  if (level.old_reads_new)
    add(before->breaks_reading(*offer.schema, call.work), "reader: " + old + ", writer: the new schema");
  return objections;
}

/// Of the latest version that has any, as far back as the subject's level looks.
std::vector<std::string> objections_of(Call& call, const Offer& offer) {
  const std::string subject = call.subject();
  const Level& level = *call.tables.config(subject).level;
  const Versions& versions = call.tables.versions(subject);
  for (auto at = versions.rbegin(); at != versions.rend(); ++at) {
    if (at->second.deleted) continue;
    auto objections = objections_of(call, offer, {subject, at->first}, level);
    if (!objections.empty() || !level.is_transitive) return objections;
  }
  return {};
}

std::int32_t one_behind(std::int32_t number) {
  if (number == std::numeric_limits<std::int32_t>::max())
    throw Refusal{Code::not_permitted, "No schema IDs or versions are left"};
  return number + 1;
}

VersionNumber next_version(const Call& call) {
  return one_behind(latest_of(call.tables.versions(call.subject()), true).value_or(0));
}

/// The same schema has the same id under all subjects of a tenant. That another tenant has it is nobody's business.
SchemaId id_for(Call& call, const Content& content) {
  for (const SchemaId id : call.tables.ids_of(guid_of(content))) {
    const Entry& entry = *call.tables.find(id);
    if (std::any_of(entry.versions.begin(), entry.versions.end(),
                    [&](const auto& at) { return call.said(at.subject).has_value(); }) &&
        entry.content == content)
      return id;
  }
  return one_behind(call.tables.highest_id());
}

Json registered(SchemaId id, VersionNumber version, const std::string& guid) {
  return Json::Object{{"id", id}, {"version", version}, {"guid", guid}};
}

Json add_version(Call& call, VersionNumber version, SchemaId id, const Content& content) {
  call.demand_room();
  call.records = {version_record({call.subject(), version}, id, content, false)};
  return registered(id, version, guid_of(content));
}

/// With the id and the version that it had elsewhere, and unchecked against others.
Json import_schema(Call& call, SchemaId id, VersionNumber version) {
  call.demand_administrator();
  const Offer offer = read_offer(call, true);
  const Entry* entry = call.tables.find(id);
  if (entry && !is_same(call, offer, *entry))
    throw Refusal{Code::not_permitted, "Overwrite new schema with id " + std::to_string(id) + " is not permitted."};
  if (version <= 0) {
    const auto found = find_offer(call, offer, false);
    version = found && call.tables.find(*found)->id == id ? found->version : next_version(call);
  }
  if (const Version* there = call.tables.find(SubjectVersion{call.subject(), version}); there && there->id != id)
    throw Refusal{Code::not_permitted, "Version " + std::to_string(version) + " is another schema already"};
  return add_version(call, version, id, entry ? entry->content : offer.content);
}

}  // namespace

Json register_schema(Call& call) {
  const Json& body = *call.request.body;
  const SchemaId wanted_id = number_in(body, "id");
  const VersionNumber wanted_version = number_in(body, "version");
  const bool is_importing = call.tables.mode(call.subject()) == Mode::import;
  if (is_importing && wanted_id > 0) return import_schema(call, wanted_id, wanted_version);

  Offer offer = read_offer(call);
  if (const auto found = find_offer(call, offer, false)) {
    const Version& version = *call.tables.find(*found);
    if ((wanted_id <= 0 || wanted_id == version.id) && (wanted_version <= 0 || wanted_version == found->version))
      return registered(version.id, found->version, call.tables.entry(version).guid);
  }
  call.demand_writable();
  if (is_importing || wanted_id > 0)
    throw Refusal{Code::not_permitted, "Subject " + call.shown_subject() +
                                           (is_importing ? " is not in read-write mode" : " is not in import mode")};
  const VersionNumber version = next_version(call);
  if (wanted_version > 0 && wanted_version != version) invalid("the next version is " + std::to_string(version));
  if (const auto objections = objections_of(call, offer); !objections.empty()) {
    std::string message = "Schema being registered is incompatible with an earlier schema for subject " +
                          call.shown_subject() + ", details: ";
    for (const std::string& one : objections) message.append(&one == &objections.front() ? "" : "; ").append(one);
    throw Refusal{Code::incompatible, std::move(message)};
  }
  // A topic that checks its messages would refuse all of them if this failed later.
  compile_reader(offer.content.language, offer.content.text, call.imports_of(offer.content), call.work);
  // A serializer that registers a new version does not take away the rules of the last.
  if (const auto latest = latest_of(call.tables.versions(call.subject()))) {
    const Content& before = call.tables.entry(call.tables.versions(call.subject()).at(*latest)).content;
    if (offer.content.metadata.empty()) offer.content.metadata = before.metadata;
    if (offer.content.rule_set.empty()) offer.content.rule_set = before.rule_set;
    check_size(offer.content);
  }
  return add_version(call, version, id_for(call, offer.content), offer.content);
}

Json look_up_schema(Call& call) {
  const bool even_deleted = call.flag("deleted");
  if (!latest_of(call.tables.versions(call.subject()), even_deleted)) call.throw_no_subject();
  const auto found = find_offer(call, read_offer(call), even_deleted);
  if (!found) throw Refusal{Code::no_schema, "Schema not found"};
  return call.version_json(*found);
}

Json test_compatibility(Call& call) {
  // A subject without versions takes anything, even from who asks about its latest.
  std::optional<SubjectVersion> against;
  if (call.request.names.size() > 1 && (call.version_number() || latest_of(call.tables.versions(call.subject()))))
    against = call.version(false);
  const Offer offer = read_offer(call);
  const auto objections = against ? objections_of(call, offer, *against, *call.tables.config(call.subject()).level)
                                  : objections_of(call, offer);
  Json::Object result{{"is_compatible", objections.empty()}};
  if (call.flag("verbose")) result.emplace_back("messages", Json::Array(objections.begin(), objections.end()));
  return result;
}

}  // namespace braid::schemas
