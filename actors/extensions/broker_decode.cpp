// Braid, Apache-2.0.
//
// Payloads as their schemas read them (actors/registry/topic_schemas.hpp), for an extension.
#include "actors/extensions/broker_verbs.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "schemas/registry/requests.hpp"

namespace braid {
namespace {

ext::TypedDecoded decoded_from(schemas::Reading& reading) {
  using Is = ext::Decoded::Is;
  if (reading.is == schemas::Reading::Is::plain) return {{}, {}, std::move(reading.row_type)};
  if (reading.is != schemas::Reading::Is::fits) return {{Is::failed, std::move(reading.reason)}};
  return {{Is::json, std::move(reading.json)}, std::move(reading.type_marks), std::move(reading.row_type)};
}

}  // namespace

ext::Decoded BrokerVerbs::decode(const ext::Encoded& encoded, std::function<void(const ext::Decoded&)> later) {
  return decode_typed(encoded, Part::value, std::move(later));
}

ext::TypedDecoded BrokerVerbs::decode_typed(const ext::Encoded& encoded, Part part,
                                            std::function<void(const ext::TypedDecoded&)> later) {
  using Is = schemas::Question::Is;
  schemas::Question question{Is::by_subject, encoded.subject, {}, {}, encoded.value, encoded.type};
  if (encoded.subject.empty()) {
    const TopicRef topic = it_.services.directory.find(encoded.topic);
    if (!topic || !encoded.value.data() || !schemas::may_have_schema(topic->settings.schemas, encoded.value)) return {};
    question = {Is::decode, encoded.topic, topic->settings.schemas, {}, encoded.value};
    if (part == Part::key) std::swap(question.key, question.value);
  }
  const std::string_view of = encoded.subject.empty() ? encoded.topic : schemas::topic_of(encoded.subject);
  if (!it_.caller().may(Verb::describe, {Kind::topic, of}))
    return {{ext::Decoded::Is::failed, fmt::format("no ACL allows describing topic '{}'", of)}};
  if (!it_.services.schemas) return {{ext::Decoded::Is::failed, "this node does not have the Schema Registry now"}};
  if (auto reading = it_.services.schemas->read_now(question)) return decoded_from(*reading);
  it_.services.schemas->read_later(question, it_.guard([this, later = std::move(later)](schemas::Reading& reading) {
    if (later) it_.run([&] { later(decoded_from(reading)); });
  }));
  return {{ext::Decoded::Is::later}};
}

}  // namespace braid
