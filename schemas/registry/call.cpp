// Braid, Apache-2.0.
#include "schemas/registry/call.hpp"

#include <algorithm>
#include <utility>

#include "config/units.hpp"
#include "model/tenant.hpp"
#include "model/utf8.hpp"

namespace braid::schemas {
namespace {

constexpr std::size_t kMaxSubjectBytes = 400;
constexpr std::size_t kMaxImports = 1000;
constexpr std::string_view kDefaultContext = ":.:";

std::string_view without_context(std::string_view subject) {
  return subject.starts_with(kDefaultContext) ? subject.substr(kDefaultContext.size()) : subject;
}

}  // namespace

Json error_body(std::int32_t code, std::string message) {
  return Json::Object{{"error_code", code}, {"message", std::move(message)}};
}

Reply error_reply(Code code, std::string message) {
  const auto number = static_cast<std::int32_t>(code);
  return {number < 1000 ? number : number / 100, to_json(error_body(number, std::move(message)))};
}

Reply answer(const Tables& tables, const Request& request) {
  try {
    Call call(tables, request);
    const Json body = request.handler(call);
    return {200,
            body.get<std::string>() ? *body.get<std::string>() : to_json(body),
            std::move(call.records),
            {},
            call.found_for_broker};
  } catch (Refusal& refusal) {
    return error_reply(refusal.code, std::move(refusal.message));
  } catch (Denial& denial) {
    Reply reply = error_reply(Code::denied, "The caller may not do this");
    reply.denial = std::move(denial);
    return reply;
  }
}

std::string_view topic_of(std::string_view subject) {
  subject = without_context(subject);
  for (const std::string_view part : {"-key", "-value"})
    if (subject.size() > part.size() && subject.ends_with(part)) return subject.substr(0, subject.size() - part.size());
  return subject;
}

std::optional<VersionNumber> latest_of(const Versions& versions, bool even_deleted) {
  const auto at = std::find_if(versions.rbegin(), versions.rend(),
                               [&](const auto& one) { return even_deleted || !one.second.deleted; });
  return at == versions.rend() ? std::nullopt : std::optional(at->first);
}

std::string Call::subject() const {
  return request.names.empty() ? "" : whole(request.names.front());
}

std::string Call::whole(std::string_view said) const {
  const std::string_view name = without_context(said);
  if (name.starts_with(":.")) throw Refusal{Code::invalid_subject, "There are no contexts but the default one"};
  if (name.empty() || name.size() > kMaxSubjectBytes || !is_utf8(name) || name == "*" || name == "__GLOBAL" ||
      name == "__EMPTY" || std::any_of(name.begin(), name.end(), [](unsigned char c) { return c < 32 || c == 127; }))
    throw Refusal{Code::invalid_subject, "The specified subject " + in_quotes(said) + " is not valid."};
  return whole_name(request.rights.principal().tenant, name);
}

std::optional<std::string_view> Call::said(std::string_view subject) const {
  return name_within(request.rights.principal().tenant, subject);
}

std::string Call::parameter(const std::string& name) const {
  const auto at = request.query.find(name);
  return at == request.query.end() ? "" : at->second;
}

bool Call::flag(const std::string& name) const {
  const std::string value = parameter(name);
  return value == "true" || value == "True" || value == "TRUE";
}

std::pair<std::ptrdiff_t, std::ptrdiff_t> Call::page_of(std::size_t count) const {
  const auto number = [&](const std::string& name, std::int64_t usual) {
    const auto value = parameter(name).empty() ? usual : parse_integer(parameter(name));
    if (!value) throw Refusal{Code::bad_request, in_quotes(name) + " is not a number"};
    return *value;
  };
  const auto all = static_cast<std::int64_t>(count);
  const std::int64_t from = std::clamp<std::int64_t>(number("offset", 0), 0, all), limit = number("limit", -1);
  return {from, limit <= 0 ? all : from + std::min(limit, all - from)};
}

std::optional<VersionNumber> Call::version_number() const {
  const std::string& given = request.names.at(1);
  if (given == "latest" || given == "-1") return std::nullopt;
  const auto number = parse_integer(given);
  if (!number || *number < 1 || !std::in_range<VersionNumber>(*number))
    throw Refusal{Code::invalid_version,
                  "The version " + in_quotes(given) + " is neither 'latest' nor a number from 1 to 2^31-1"};
  return static_cast<VersionNumber>(*number);
}

SubjectVersion Call::version(bool even_deleted) const {
  const auto number = version_number();
  const auto latest = latest_of(tables.versions(subject()), even_deleted);
  if (!latest) throw_no_subject();
  SubjectVersion at{subject(), number.value_or(*latest)};
  const Version* found = tables.find(at);
  if (!found || (found->deleted && !even_deleted))
    throw Refusal{Code::no_version, "Version " + std::to_string(at.version) + " not found."};
  return at;
}

void Call::throw_no_subject() const {
  throw Refusal{Code::no_subject, "Subject " + shown_subject() + " not found."};
}

security::Decision Call::decide_seeing(std::string_view subject) const {
  const auto name = said(subject);
  if (!name) return {};
  return request.rights.decide(security::Verb::describe, {security::Kind::topic, topic_of(*name)});
}

bool Call::may_see(std::string_view subject) const {
  return decide_seeing(subject).allowed;
}

bool Call::may_read(const SubjectVersion& at) {
  std::vector<const SubjectVersion*> open{&at};
  std::set<SchemaId> seen;
  while (!open.empty()) {
    work.spend(10);
    const SubjectVersion& next = *open.back();
    open.pop_back();
    const auto decision = decide_seeing(next.subject);
    if (decision) return true;
    if (decision.is_forbidden() || !said(next.subject)) continue;
    for (const SchemaId id : tables.referrers(next))
      if (seen.insert(id).second)
        for (const SubjectVersion& user : tables.find(id)->versions) open.push_back(&user);
  }
  return false;
}

bool Call::may_read(const Entry& entry) {
  return std::any_of(entry.versions.begin(), entry.versions.end(), [&](const auto& at) { return may_read(at); });
}

void Call::demand_reading(const SubjectVersion& at) {
  if (!may_read(at)) throw Denial{security::Verb::describe, std::string(topic_of(*said(at.subject)))};
}

void Call::demand_administrator() const {
  if (!request.rights.decide(security::Verb::alter, security::kCluster))
    throw Denial{security::Verb::alter, std::nullopt};
}

void Call::demand_writable() const {
  if (const Mode mode = tables.mode(subject()); mode == Mode::read_only || mode == Mode::read_only_override)
    throw Refusal{Code::not_permitted,
                  (request.names.empty() ? "The registry" : "Subject " + shown_subject()) + " is in read-only mode"};
}

void Call::demand_room() const {
  if (!request.over_quota.empty()) throw Refusal{Code::not_permitted, request.over_quota};
  if (!request.has_room) throw Refusal{Code::store_failed, "The broker is low on memory or disk space"};
}

void Call::add_imports(const Content& content, std::vector<Import>& imports, std::set<std::string_view>& names,
                       std::size_t depth) {
  Work::check_depth(depth);
  for (const auto& [name, to] : content.references) {
    work.spend(10);
    if (!names.insert(name).second) continue;
    if (names.size() > kMaxImports) throw Refusal{Code::too_large, "The schema refers to more than 1000 others"};
    const Version* version = tables.find(to);
    if (!version) invalid("the reference " + in_quotes(name) + " cannot be resolved");
    const Content& other = tables.entry(*version).content;
    if (other.language != content.language) invalid("the reference " + in_quotes(name) + " is of another schemaType");
    add_imports(other, imports, names, depth + 1);
    imports.push_back({name, other.text});
  }
}

std::vector<Import> Call::imports_of(const Content& content) {
  std::vector<Import> imports;
  std::set<std::string_view> names;
  add_imports(content, imports, names, 0);
  return imports;
}

std::unique_ptr<Schema> Call::parse(const Content& content) {
  return parse_schema(content.language, content.text, imports_of(content), work);
}

std::string Call::text_of(const Content& content) {
  const std::string format = parameter("format");
  if (content.language == Language::protobuf && format == "serialized") return parse(content)->serialized();
  if (content.language == Language::avro && format == "resolved" && !content.references.empty())
    return parse(content)->resolved(work);
  if (content.language == Language::protobuf && format == "ignore_extensions")
    throw Refusal{Code::not_permitted, "The format " + in_quotes(format) + " is not supported"};
  return content.text;
}

void Call::add_entry(Json::Object& object, const Entry& entry) {
  Content shown = entry.content;
  work.spend(100 + shown.text.size() + shown.metadata.size() + shown.rule_set.size() + 500 * shown.references.size());
  shown.text = text_of(entry.content);
  for (auto& [name, to] : shown.references) to.subject = std::string(said(to.subject).value_or(to.subject));
  object.emplace_back("guid", entry.guid);
  add_content(object, shown);
}

Json Call::version_json(const SubjectVersion& at) {
  const Version& version = *tables.find(at);
  Json::Object object{{"subject", *said(at.subject)}, {"version", at.version}, {"id", version.id}};
  add_entry(object, tables.entry(version));
  if (version.deleted) object.emplace_back("deleted", true);
  return object;
}

}  // namespace braid::schemas
