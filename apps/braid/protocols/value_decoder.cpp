// Braid, Apache-2.0.
#include "apps/braid/protocols/value_decoder.hpp"

namespace braid::cli {

ValueDecoder::ValueDecoder(Call& call, std::string topic) : call_(call), topic_(std::move(topic)) {
  // Who may not see the topic's settings gets what is usual.
  const Json answer =
      parse_json(call_.admin().exchange("GET", "/api/v1/topics/" + escape_path(topic_)).body).value_or({});
  const Json& described = member_of(answer, "topic");
  TopicConfig config;
  for (const char* name : {"schema.payload.format", "confluent.value.subject.name.strategy"})
    if (const std::string value = member_of(described, "config").text(name); !value.empty()) config[name] = value;
  checks_ = parse_topic_config(config, {}).value_or({}).schemas;
}

Record ValueDecoder::decoded(Record record) {
  using Is = schemas::Reading::Is;
  const schemas::Question question{schemas::Question::Is::decode, topic_, checks_, {}, record.value};
  for (;;) {
    schemas::Work work;
    schemas::Reading reading = schemas::read_payload(question, known_, work);
    if (const schemas::Wanted& wanted = reading.wanted; reading.is == Is::wants) {
      known_[wanted] = std::make_shared<schemas::Found>(wanted.subject.empty() ? find_reader(wanted.id)
                                                                               : find_subject(wanted.subject));
      continue;
    }
    if (reading.is == Is::fits) {
      record.value = std::move(reading.json);
      record.more.emplace_back("schema_id", reading.id);
    } else if (reading.is != Is::plain) {
      call_.err << "partition " << record.partition << ", offset " << record.offset << ": " << reading.reason << '\n';
    }
    return record;
  }
}

void ValueDecoder::forget_subjects() {
  std::erase_if(known_, [](const auto& each) { return !each.second->reader; });
}

schemas::Found ValueDecoder::find_subject(const std::string& subject) {
  schemas::Found found;
  const Json all = call_.ask("GET", with_query("/schemas?deleted=true", "subjectPrefix", subject));
  if (!all.get<Json::Array>()) return found;
  for (const Json& version : *all.get<Json::Array>()) {
    if (version.text("subject") != subject) continue;
    const auto id = static_cast<schemas::SchemaId>(number_of(version, "id"));
    if (!(found.is_deleted[id] = version.find("deleted") != nullptr)) found.latest = id;
  }
  return found;
}

schemas::Found ValueDecoder::find_reader(schemas::SchemaId id) {
  const auto answer = call_.admin().exchange("GET", "/schemas/ids/" + std::to_string(id));
  if (answer.status != 200) return {};
  const Json schema = parse_json(answer.body).value_or({});
  std::vector<std::pair<std::string, std::string>> texts;
  std::set<std::string> names;
  add_imports(schema, texts, names);
  std::vector<schemas::Import> imports;
  for (const auto& [name, text] : texts) imports.push_back({name, text});
  try {
    schemas::Work work;
    const auto language = schemas::language_named(schema.text("schemaType")).value_or(schemas::Language::avro);
    return {.reader = schemas::compile_reader(language, schema.text("schema"), imports, work)};
  } catch (const schemas::Refusal& refusal) {
    return {.problem = refusal.message};
  }
}

void ValueDecoder::add_imports(const Json& schema, std::vector<std::pair<std::string, std::string>>& to,
                               std::set<std::string>& names) {
  for (const Json& reference : schema.items("references")) {
    if (!names.insert(reference.text("name")).second) continue;
    const Json other = call_.ask("GET", "/subjects/" + escape_path(reference.text("subject")) + "/versions/" +
                                            std::to_string(number_of(reference, "version")) + "?deleted=true");
    add_imports(other, to, names);
    to.emplace_back(reference.text("name"), other.text("schema"));
  }
}

}  // namespace braid::cli
