// Braid, Apache-2.0.
#include "actors/admin/call/messages.hpp"

#include <fmt/format.h>

#include "actors/admin/amqp_table.hpp"
#include "actors/core/record_headers.hpp"
#include "actors/vhosts/message_record.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/utf8.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

/// Text where it is some, else base64.
void put_bytes(Json::Object& to, const char* name, const char* encoding, std::optional<std::string_view> bytes,
               std::size_t most) {
  const bool is_text = !bytes || is_utf8(*bytes);
  std::string_view shown = bytes.value_or("").substr(0, most);
  while (is_text && bytes && shown.size() < bytes->size() && ((*bytes)[shown.size()] & 0xc0) == 0x80)
    shown.remove_suffix(1);  // not in the middle of a character
  to.emplace_back(name, Json());
  if (bytes) to.back().second = is_text ? std::string(shown) : security::to_base64(shown);
  to.emplace_back(encoding, is_text ? "text" : "base64");
}

struct PropertiesAsJson {
  const amqp::BasicProperties& of;
  Json::Object object = {};

  template <class Value>
  void operator()(Value amqp::BasicProperties::*field, std::string name, amqp::PropertyFlag flag) {
    if (!of.has(flag)) return;
    std::ranges::replace(name, '-', '_');
    if constexpr (std::is_same_v<Value, amqp::Table>)
      object.emplace_back(name, to_json_object(of.*field));
    else if constexpr (std::is_integral_v<Value>)
      object.emplace_back(name, count_json(of.*field));
    else
      object.emplace_back(name, of.*field);
  }
};

class FilteredMessage final : public rules::Message, public rules::Surroundings {
 public:
  FilteredMessage(const SeenMessage& message, std::int64_t now_ms) : message_(message), now_ms_(now_ms) {}

  rules::Value field(rules::Field field, rules::Evaluation& evaluation) const override {
    using rules::Value;
    const auto text = [](std::optional<std::string_view> bytes) { return bytes ? Value::of_text(*bytes) : Value(); };
    const auto known = [&](std::string_view name) {
      for (const auto& [its, value] : message_.whereabouts)
        if (its == name) return evaluation.from_json(value);
      return Value();
    };
    switch (field) {
      case rules::Field::payload:
        return text(is_decoded() ? message_.decoded.json : message_.value);
      case rules::Field::topic:
        return message_.name.empty() ? known("topic") : text(message_.name);
      case rules::Field::key:
        return text(message_.key);
      case rules::Field::headers:
        return headers(evaluation);
      case rules::Field::timestamp:
        return message_.timestamp.value < 0 ? Value() : Value::of_integer(message_.timestamp.value);
      case rules::Field::protocol:
        return message_.protocol.empty() ? Value() : text(message_.protocol);
      case rules::Field::partition:
        return known("partition");
      case rules::Field::offset:
        return known("offset");
      case rules::Field::qos:
        return known("qos");
      case rules::Field::retain:
        return known("retain");
      case rules::Field::exchange:
        return known("exchange");
      default:
        return {};
    }
  }
  std::optional<std::int64_t> time_ms() const override { return now_ms_; }

 private:
  bool is_decoded() const { return message_.decoded.is == schemas::Reading::Is::fits; }
  rules::Value headers(rules::Evaluation& evaluation) const {
    const std::span<rules::Member> members = evaluation.new_map(message_.headers.size());
    rules::Member* next = members.data();
    for (const auto& [name, value] : message_.headers)
      *next++ = {name, value ? rules::Value::of_text(*value) : rules::Value::null()};
    return rules::Value::of_map(members);
  }

  const SeenMessage& message_;
  const std::int64_t now_ms_;
};

Json decoded_json(const schemas::Reading& decoded, std::size_t most_bytes) {
  if (decoded.is != schemas::Reading::Is::fits) return Json::Object{{"error", decoded.reason}};
  Json::Object object{{"schema_id", decoded.id}, {"schema_type", to_string(decoded.language)}};
  if (decoded.json.size() <= most_bytes)
    object.emplace_back("json", decoded.json);
  else
    object.emplace_back("error", "the decoded value is longer than max_value_bytes");
  return object;
}

}  // namespace

std::optional<MessageFilter> MessageFilter::of(AdminCall& call) {
  const std::string name = call.given.text("name");
  MessageFilter filter{call.given.text("contains"), name, call.given.text("header"), mqtt::valid_topic_filter(name),
                       static_cast<std::size_t>(call.given.number("max_value_bytes", 64 << 10))};
  filter.now_ms = call.loop().wall_clock().value;
  if (const std::string where = call.given.text("where"); !where.empty()) {
    auto compiled = rules::Expression::compile(where);
    if (!compiled) {
      call.fail(400, "bad_expression", rules::describe(compiled.error(), where),
                rules::point_at(compiled.error().place, where));
      return std::nullopt;
    }
    filter.where = std::move(*compiled);
  }
  if (filter.name_is_filter || !mqtt::has_wildcard(name)) return filter;
  call.invalid(fmt::format("'name' is not a valid MQTT filter: {}", to_string(mqtt::check_topic_filter(name))));
  return std::nullopt;
}

bool MessageFilter::takes(const SeenMessage& message, std::uint64_t& spent_ns) const {
  if (!name.empty() && message.key != name &&
      !(name_is_filter && !message.name.empty() && mqtt::matches(name, message.name)))
    return false;
  const auto is_wanted = [this](const auto& one) {
    return header == one.first || (one.second && header == one.first + '=' + *one.second);
  };
  if (!header.empty() && std::ranges::none_of(message.headers, is_wanted)) return false;
  if (where) {
    const FilteredMessage seen(message, now_ms);
    const std::size_t bytes = message.value.value_or("").size() + message.decoded.json.size();
    rules::Evaluation evaluation(seen, {rules::Budget().steps + 50 * bytes, rules::budget_off_loop.bytes}, &seen);
    const bool is_true = where->is_true(evaluation).value_or(false);
    spent_ns += evaluation.steps();
    if (!is_true) return false;
  }
  const auto has = [this](std::string_view text) { return text.find(contains) != std::string_view::npos; };
  return has(message.value.value_or("")) || has(message.key.value_or("")) || has(message.name) ||
         has(message.decoded.json) || std::ranges::any_of(message.headers, [&](const auto& one) {
           return has(one.first) || has(one.second.value_or(""));
         });
}

std::string message_text(SeenMessage message, const MessageFilter& filter) {
  Json::Object object = std::move(message.whereabouts);
  object.emplace_back("protocol", Json());
  if (!message.protocol.empty()) object.back().second = message.protocol;
  object.emplace_back("timestamp", Json());
  if (message.timestamp.value >= 0) object.back().second = message.timestamp.value;
  put_bytes(object, "key", "key_encoding", message.key, SIZE_MAX);
  put_bytes(object, "value", "value_encoding", message.value, filter.max_value_bytes);
  object.emplace_back("value_bytes", count_json(message.value.value_or("").size()));
  object.emplace_back("truncated", message.value.value_or("").size() > filter.max_value_bytes ||
                                       message.headers.size() > SeenMessage::most_headers);
  message.headers.resize(std::min(message.headers.size(), SeenMessage::most_headers));
  Json::Array headers;
  for (const auto& [name, value] : message.headers) {
    Json::Object one{{"name", name}};
    put_bytes(one, "value", "encoding", value, SIZE_MAX);
    headers.push_back(std::move(one));
  }
  object.emplace_back("headers", std::move(headers));
  if (message.decoded.is != schemas::Reading::Is::plain)
    object.emplace_back("decoded", decoded_json(message.decoded, filter.max_value_bytes));
  return to_json(Json(std::move(object)));
}

Json to_json_object(const amqp::BasicProperties& properties) {
  PropertiesAsJson writer{properties};
  amqp::BasicProperties::describe(writer);
  return std::move(writer.object);
}

bool came_by_amqp(const RecordView& record) {
  HeaderReader headers = record.headers;
  for (HeaderView one; headers.next(one);)
    if (one.key == header::amqp) return true;
  return false;
}

void see_amqp(const RecordView& record, SeenMessage& message) {
  amqp::MessageRecordReader reader;
  amqp::MessageRecord read;
  reader.read(record, read);
  amqp::BasicProperties properties;
  if (decode_properties(read.properties, amqp::stored_limits, properties)) properties = {};
  message.whereabouts.emplace_back("exchange", read.exchange);
  message.whereabouts.emplace_back("routing_key", read.routing_key);
  message.whereabouts.emplace_back("properties", to_json_object(properties));
  message.whereabouts.emplace_back("encoded_properties", security::to_base64(read.properties));
  if (!message.headers.empty()) return;
  const Json table = to_json_object(properties.headers);
  for (const auto& [name, value] : *table.get<Json::Object>()) {
    message.headers.emplace_back(name, std::nullopt);
    if (value != Json())
      message.headers.back().second = value.get<std::string>() ? *value.get<std::string>() : to_json(value);
  }
}

Result<std::optional<std::string>, std::string> read_bytes(const Json& object, std::string_view name,
                                                           std::string_view encoding) {
  const Json* field = object.find(name);
  if (!field || !field->get<std::string>()) return std::optional<std::string>();
  if (object.text(encoding) != "base64") return std::optional(*field->get<std::string>());
  auto bytes = security::from_base64(*field->get<std::string>());
  if (!bytes) return Unexpected{fmt::format("'{}' is not base64", name)};
  return bytes;
}

// -- on their way -----------------------------------------------------------------------------------------------------

ShownMessages::ShownMessages(MessageFilter wanted, const CallArguments& given, bool streams)
    : filter(std::move(wanted)),
      limit(static_cast<std::uint64_t>(given.number("limit", streams ? INT64_MAX : 50))),
      streams_(streams),
      left_(limit) {}

bool ShownMessages::offer(SeenMessage message) {
  if (!decode(message)) return false;
  if (takes(message)) add(message_text(std::move(message), filter));
  return true;
}

bool ShownMessages::decode(SeenMessage& message) {
  constexpr std::uint64_t ns_of_step = 100;
  const Topic* topic = message.kept_in.get();
  if (!topic || !message.value || !schemas::may_have_schema(topic->settings.schemas, *message.value)) return true;
  const schemas::Question question{
      schemas::Question::Is::decode, topic->name, topic->settings.schemas, {}, message.value};
  TopicSchemas::KnownRef& known = known_[topic->name];
  const schemas::Known nothing;
  schemas::Work work = schemas::work_for(question);
  const std::size_t steps = work.left();
  message.decoded = schemas::read_payload(question, known ? *known : nothing, work);
  spent_ns_ += ns_of_step * (steps - work.left());
  if (message.decoded.is != schemas::Reading::Is::wants) return true;
  lacking_ = message.kept_in;
  wanted_ = message.decoded.wanted;
  return false;
}

void ShownMessages::work_elsewhere(AdminCall& call, const std::shared_ptr<ShownMessages>& self,
                                   std::function<void()> work, AdminAgent::Then then) {
  call.elsewhere(work, [&call, self, work, then] {
    const TopicRef topic = std::exchange(self->lacking_, nullptr);
    if (!topic) {
      self->known_.clear();
      self->spent_ns_ = 0;
      return then();
    }
    if (!call.services.schemas) return call.fail(Errc::shutting_down, "the broker is stopping");
    call.services.schemas->learn(topic->name, self->known_[topic->name], self->wanted_,
                                 call.guard([=, &call](TopicSchemas::KnownRef known) {
                                   self->known_[topic->name] = std::move(known);
                                   work_elsewhere(call, self, work, then);
                                 }));
  });
}

void ShownMessages::add(std::string text) {
  --left_;
  bytes_ += text.size();
  texts_.push_back(std::move(text));
}

void ShownMessages::seal(std::string_view id) {
  if (!streams_ || lacking_) return;
  std::string events;
  for (const std::string& text : std::exchange(texts_, {})) events.append("data: ").append(text).append("\n\n");
  if (!id.empty() && !events.empty()) events.insert(events.size() - 1, fmt::format("id: {}\n", id));
  sealed_ = Bytes::copy(events);
  bytes_ = 0;
}

void ShownMessages::flush(AdminCall& call, AdminAgent::Then then) {
  if (!streams_) {
    if (call.count_memory(bytes_)) then();
  } else if (left_ == 0) {
    call.send_piece(std::exchange(sealed_, {}));
    call.end_pieces();
  } else {
    call.send_piece(std::exchange(sealed_, {}), std::move(then));
  }
}

void ShownMessages::answer(AdminCall& call, std::shared_ptr<ShownMessages> self, Json::Object more) {
  AdminResponse response;
  response.text_type = "application/json";
  response.make_body = [self = std::move(self), more = std::move(more)](AdminResponse& made) {
    made.text = "{\"messages\":[";
    for (const std::string& text : self->texts_) made.text.append(made.text.back() == '[' ? "" : ",").append(text);
    made.text.append(more.empty() ? "]" : "],").append(to_json(Json(more)).substr(1)) += '\n';
  };
  call.answer(std::move(response));
}

}  // namespace braid
