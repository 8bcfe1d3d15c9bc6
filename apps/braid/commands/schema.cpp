// Braid, Apache-2.0.
//
// `braid schema ...`, over the paths of Confluent's Schema Registry.
#include <string>
#include <utility>
#include <vector>

#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

constexpr std::size_t kMaxSchemaBytes = 1 << 20;

Json ask_registry(Call& call, const std::string& method, const std::string& path, const Json& body = {}) {
  const AdminClient::Answer answer = call.admin().exchange(method, path, body);
  Json said = parse_json(answer.body).value_or({});
  if (answer.status == 200) return said;
  if (!said.find("message") || answer.status == 401) fail_refused(answer);
  fail(said.text("message"), answer.status == 404   ? exit_code::not_found
                             : answer.status == 503 ? exit_code::unhealthy
                                                    : exit_code::error);
}

std::string subject_path(const Call& call) {
  return "/subjects/" + escape_path(call.operands[0]);
}

/// Without `--type`, the end of the file's name decides.
Json schema_in_file(const Call& call) {
  const std::string& file = call.operands[1];
  const std::string text = read_text(file, kMaxSchemaBytes);
  const bool is_json_schema =
      parse_json(text).value_or({}).find("$schema") || parse_json(text).value_or({}).find("properties");
  const std::string type = call.text("type", has_extension(file, ".proto")                     ? "protobuf"
                                             : is_json_schema && !has_extension(file, ".avsc") ? "json"
                                                                                               : "avro");
  Json::Array references;
  for (const auto& [name, target] : call.pairs("reference")) {
    const std::size_t colon = target.rfind(':');
    if (colon == std::string::npos) fail_usage("--reference: expected NAME=SUBJECT:VERSION");
    references.push_back(Json::Object{{"name", name},
                                      {"subject", target.substr(0, colon)},
                                      {"version", whole_number("reference", target.substr(colon + 1), 1)}});
  }
  return Json::Object{{"schema", text},
                      {"schemaType", type == "avro"   ? "AVRO"
                                     : type == "json" ? "JSON"
                                                      : "PROTOBUF"},
                      {"references", std::move(references)}};
}

Json version_row(const Json& it) {
  return Json::Object{{"subject", it.text("subject")},
                      {"version", member_of(it, "version")},
                      {"id", member_of(it, "id")},
                      {"type", it.find("schemaType") ? it.text("schemaType") : "AVRO"}};
}

void schema_list(Call& call) {
  constexpr std::size_t kPage = 200;
  Json::Array rows;
  const std::string path = with_query(std::string("/schemas?latestOnly=") + (call.has("all") ? "false" : "true"),
                                      "subjectPrefix", call.text("prefix"));
  for (std::size_t found = kPage; found == kPage;) {
    const Json page = ask_registry(
        call, "GET",
        with_query(with_query(path, "limit", std::to_string(kPage)), "offset", std::to_string(rows.size())));
    const auto* versions = page.get<Json::Array>();
    found = versions ? versions->size() : 0;
    for (std::size_t i = 0; i < found; ++i) rows.push_back(version_row((*versions)[i]));
  }
  call.show_list(rows, {"subject", "version", "id", "type"});
}

void schema_show(Call& call) {
  const Json it =
      ask_registry(call, "GET", subject_path(call) + "/versions/" + escape_path(call.text("version", "latest")));
  call.show(it, [&] {
    const auto json = parse_json(it.text("schema"));
    const std::string text = json ? to_json(*json, true) : it.text("schema");
    for (const std::string_view line : split(text, '\n')) print_table(call.out, {{std::string(line)}});
  });
}

void schema_register(Call& call) {
  const Json answer = ask_registry(call, "POST", subject_path(call) + "/versions", schema_in_file(call));
  call.say(answer, "registered for " + call.operands[0] + " with the id " + text_of(answer, "id"));
}

void schema_check(Call& call) {
  const Json answer = ask_registry(call, "POST", "/compatibility" + subject_path(call) + "/versions?verbose=true",
                                   schema_in_file(call));
  const bool is_compatible = member_of(answer, "is_compatible") == Json(true);
  call.show(answer, [&] {
    print_table(call.out, {{is_compatible ? "compatible" : "not compatible"}});
    for (const Json& reason : answer.items("messages")) print_table(call.out, {{"  " + text_of(reason)}});
  });
  if (!is_compatible) call.exit_code = exit_code::error;
}

void schema_compatibility(Call& call) {
  const std::string path = call.operands.empty() ? "/config" : "/config/" + escape_path(call.operands[0]);
  const Json answer = call.has("set")
                          ? ask_registry(call, "PUT", path, Json::Object{{"compatibility", call.text("set")}})
                          : ask_registry(call, "GET", path + "?defaultToGlobal=true");
  call.say(answer, answer.text(call.has("set") ? "compatibility" : "compatibilityLevel"));
}

void schema_delete(Call& call) {
  const std::string what = (call.has("version") ? "version " + call.text("version") + " of " : "") + call.operands[0];
  const std::string path =
      subject_path(call) + (call.has("version") ? "/versions/" + escape_path(call.text("version")) : "");
  call.confirm("Delete " + what + "?");
  const Json deleted = ask_registry(call, "DELETE", with_query(path, "permanent", call.has("permanent") ? "true" : ""));
  call.say(Json::Object{{"deleted", deleted}}, "deleted " + what);
}

}  // namespace

std::vector<Command> schema_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto beside = [](const Options& shared, Options own) {
    own.insert(own.end(), shared.begin(), shared.end());
    return own;
  };
  const Options of_file = beside(
      asking, {{"--type avro|json|protobuf", "The schema's language (default: from the file's name and content)"},
               {"--reference NAME=SUBJECT:VERSION...", "A registered schema that this one refers to"}});
  return {
      {"schema register", "SUBJECT FILE", schema_register,
       "Register a schema as the next version of a subject\n"
       "The subject of a topic's values is TOPIC-value. A schema that is registered already keeps its id.",
       "braid schema register readings-value reading.avsc", of_file},
      {"schema check", "SUBJECT FILE", schema_check,
       "Check that a schema is compatible with a subject; exit code 1 if it is not",
       "braid schema check readings-value reading.avsc", of_file},
      {"schema list", "", schema_list, "List the subjects with their latest versions", "braid schema list",
       beside(listing,
              {{"--prefix TEXT", "Only subjects that begin with this text"}, {"-a, --all", "List all versions"}})},
      {"schema show", "SUBJECT", schema_show, "Print a subject's schema",
       "braid schema show readings-value --version 1",
       beside(asking, {{"--version N", "The version (default: the latest)"}})},
      {"schema compatibility", "[SUBJECT]", schema_compatibility,
       "Show or set the compatibility level of a subject, or the default",
       "braid schema compatibility readings-value --set FULL",
       beside(asking, {{"--set LEVEL", "NONE, BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE"}})},
      {"schema delete", "SUBJECT", schema_delete,
       "Delete a subject, or one of its versions\n"
       "Consumers can still get a deleted schema by its id, until it is deleted again with --permanent.",
       "braid schema delete readings-value --yes",
       beside(destroying,
              {{"--version N", "Only this version"}, {"--permanent", "Remove what has been deleted before"}})},
  };
}

}  // namespace braid::cli
