// Braid, Apache-2.0.
//
// Links as resources.
#include <algorithm>

#include "actors/links/definition.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"

namespace braid::cli::declarative {
namespace {

/// A resource's `secret` is a JSON object with the passwords and the key.
class LinkKind final : public Kind {
 public:
  LinkKind()
      : Kind("link", "links", {"name"},
             {{"name", FieldType::text, {}, true},
              {"to", FieldType::text, {}, true},
              {"user", FieldType::text, ""},
              {"password", FieldType::text},
              {"site", FieldType::text, ""},
              {"push", FieldType::text_list, Json::Array()},
              {"pull", FieldType::text_list, Json::Array()},
              {"live", FieldType::text_list, Json::Array()},
              {"start", FieldType::text, "earliest"},
              {"retained", FieldType::boolean, true},
              {"prefix", FieldType::text, ""},
              {"rename", FieldType::text_map, Json::Object()},
              {"priority", FieldType::mapping, Json::Object()},
              {"rate", FieldType::text, ""},
              {"latest_first", FieldType::boolean, false},
              {"free_forwarded", FieldType::boolean, false},
              {"keep_alive", FieldType::text, ""},
              {"max_lag", FieldType::text, ""},
              kept_field("paused", FieldType::boolean, false),
              {"proxy", FieldType::text, ""},
              {"proxy_user", FieldType::text, ""},
              {"proxy_password", FieldType::text},
              {"ca", FieldType::text, ""},
              {"certificate", FieldType::text, ""},
              {"key", FieldType::text}}) {}

  std::string deletion_by(const Outlook& outlook, const Change& change, std::span<const Change>) const override {
    const Resource& link = change.resource;
    if (change.action == Change::Action::remove || link.get("free_forwarded") != Json(true)) return {};
    const bool has_freed = member_of(change.before, "free_forwarded") == Json(true);
    for (const Json& topic : link.spec.items("push")) {
      const std::string id = id_of("topic", {topic});
      const bool is_freed_already = has_freed && std::ranges::count(change.before.items("push"), topic) != 0;
      if (!is_freed_already && outlook.target.find(id)) return "the " + id + " loses the records that are forwarded";
    }
    return {};
  }

  std::vector<Resource> list(Target& target) const override {
    const AdminClient::Answer answer = target.admin().exchange("GET", "/api/v1/links");
    // A broker of an earlier release has no links.
    if (answer.status == 404) return {};
    if (answer.status != 200) fail_refused(answer);
    const Json listed = parse_json(answer.body).value_or({});
    std::vector<Resource> all;
    // The broker keeps lists in the order in which they were given.
    for (const Json& link : listed.items("links")) all.push_back(make(typed(member_of(link, "definition"))));
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (!live || (live->spec == wanted.spec && wanted.secret.empty())) return;
    const AdminClient::Answer answer =
        outlook.target.admin().exchange("POST", path_of(wanted) + "/check", with_secrets(wanted));
    const Json said = parse_json(answer.body).value_or({});
    if (answer.status == 400) throw Invalid{"", said.text("detail")};
    // A conflict may be with a link that the same files change.
    if (answer.status != 200 && answer.status != 409) fail_refused(answer);
    const bool keeps_owners = live->get("user") == wanted.get("user") &&
                              live->get("certificate") == wanted.get("certificate") &&
                              live->get("proxy_user") == wanted.get("proxy_user");
    if (keeps_owners && member_of(said, "secrets_differ") == Json(false)) wanted.secret.clear();
  }

  void put(Target& target, Change& change) const override {
    target.admin().ask("PUT", path_of(change.resource), with_secrets(change.resource));
  }

  void remove(Target& target, const Resource& live) const override { target.admin().ask("DELETE", path_of(live)); }

 private:
  static std::string path_of(const Resource& link) { return "/api/v1/links/" + escape_path(link.text("name")); }

  static Json with_secrets(const Resource& link) {
    const Json secrets = parse_json(link.secret).value_or({});
    Json whole = link.spec;
    for (const auto& [field, value] : members_of(secrets)) whole = with_member(whole, field, value);
    return whole;
  }

  void validate(Resource& link, const ReadReference& read) const override {
    for (const char* field : {"ca", "certificate"})
      if (is_reference(link.text(field))) link.set(field, read(field, link.text(field)));
    Json::Object secrets;
    for (const std::string field : {"password", "key", "proxy_password"}) {
      if (!link.spec.find(field)) continue;
      if (!is_reference(link.text(field)))
        throw Invalid{field, "a secret must be a reference: ${env:NAME} or ${file:PATH}"};
      const std::string secret = read(field, link.text(field));
      secrets.emplace_back(field, field == "key" ? secret : secret.substr(0, secret.find_first_of("\r\n")));
      link.set(field, {});
    }
    if (!secrets.empty()) link.secret = to_json(secrets);
    // An export has no key, and the broker then keeps the one that it has.
    Json whole = with_secrets(link);
    if (!whole.find("key") && whole.find("certificate")) whole = with_member(whole, "key", "stored");
    if (const auto definition = links::read_definition(whole); !definition)
      throw Invalid{definition.error().field, definition.error().reason};
  }
};

}  // namespace

const Kind& link_kind() {
  static const LinkKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
