// Braid, Apache-2.0.
//
// Messages in and out, over the protocols themselves, and over the admin port where only that shows them.
#include "apps/braid/commands.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "apps/braid/protocols/value_decoder.hpp"
#include "clients/amqp_client.hpp"
#include "clients/mqtt_client.hpp"
#include "config/units.hpp"
#include "model/compression.hpp"
#include "security/crypto.hpp"

namespace braid::cli {
namespace {

void say_sent(Call& call, std::int64_t count) {
  call.say(Json::Object{{"sent", count}}, "sent " + counted(count, "message"));
}

std::uint8_t qos_of(const Call& call) {
  return static_cast<std::uint8_t>(call.number("qos", 1, 0, 2));
}

/// Within what the partitions have.
KafkaClient::Offsets find_offsets(KafkaClient& client, const std::string& given) {
  const std::string position = broker_position(given);
  if (position.starts_with('@')) return client.offsets_at(*parse_integer(position.substr(1)));
  auto offsets = client.offsets_at(KafkaClient::earliest), ends = client.offsets_at(KafkaClient::latest);
  if (position == "start" || position == "end") return position == "start" ? offsets : ends;
  const std::int64_t number = *parse_integer(position.substr(position.starts_with('+') ? 1 : 0));
  for (auto& [partition, offset] : offsets) {
    const std::int64_t end = std::max(ends[partition], offset);
    const std::int64_t from = position.starts_with('+') ? offset : position.starts_with('-') ? end : 0;
    offset = std::clamp(from + std::min(number, end), offset, end);
  }
  return offsets;
}

std::optional<std::string> bytes_in(const Json& object, const char* name, const char* encoding) {
  if (!member_of(object, name).get<std::string>()) return std::nullopt;
  return object.text(encoding) == "base64" ? security::from_base64(object.text(name)) : object.text(name);
}

/// As the admin port shows one.
Record record_in(const Json& message, const char* named_by) {
  Record record{message.text(named_by), bytes_in(message, "key", "key_encoding"),
                bytes_in(message, "value", "value_encoding")};
  if (const Json* json = member_of(message, "decoded").find("json")) record.value = *json->get<std::string>();
  for (const Json& header : message.items("headers"))
    record.headers.emplace_back(header.text("name"), bytes_in(header, "value", "encoding"));
  if (message.find("timestamp")) record.timestamp_ms = number_of(message, "timestamp");
  if (message.find("id")) record.more = {{"id", member_of(message, "id")}};
  record.more.emplace_back("protocol", message.text("protocol"));
  if (message.find("name") && !message.text("topic").empty())
    record.more.emplace_back("kept_in", message.text("topic"));
  if (const Json* id = member_of(message, "decoded").find("schema_id")) record.more.emplace_back("schema_id", *id);
  for (const char* name : {"truncated", "retain"})
    if (member_of(message, name) == Json(true)) record.more.emplace_back(name, true);
  if (message.find("death")) record.more.emplace_back("death", member_of(message, "death"));
  return record;
}

void print_pages(Call& call, const std::string& path, const char* named_by) {
  RecordPrinter printer(call, "");
  for (std::string after;;) {
    const Json page = call.ask("GET", with_query(path, "after", after));
    for (const Json& message : page.items("messages"))
      if (!printer.print(record_in(message, named_by))) return;
    after = page.text("next");
    if (after.empty() || !printer.flush()) return;
  }
}

}  // namespace

std::string broker_position(const std::string& text) {
  const std::string_view rest = std::string_view(text).substr(text.find_first_of("@+-") == 0 ? 1 : 0);
  if (text == "start" || text == "end" || parse_integer(rest).value_or(-1) >= 0) return text;
  if (const auto ago = text.starts_with("@-") ? parse_duration_ms(rest.substr(1)) : std::nullopt; ago && *ago >= 0)
    return "@" + std::to_string(std::max<std::int64_t>(wall_clock_ms() - *ago, 0));
  fail_usage("expected start, end, an offset, +N, -N, @-DURATION or @MILLISECONDS, not '" + text + "'");
}

void produce(Call& call) {
  call.exclude("message-key", "separator");
  const std::string separator = call.text("separator");
  auto compression = Compression::none;
  for (const auto codec : {Compression::gzip, Compression::snappy, Compression::lz4, Compression::zstd})
    if (to_string(codec) == call.text("compression")) compression = codec;
  Record model{call.operands[0]};
  model.partition = static_cast<std::int32_t>(call.number("partition", -1, 0));
  if (call.has("message-key")) model.key = call.text("message-key");
  KafkaClient client(find_endpoint(call, "kafka"));
  client.open_topic(model.topic, true);
  say_sent(call, read_records(call, model, [&](Records& records) {
             for (Record& record : records)
               if (const std::size_t at = separator.empty() ? std::string::npos : record.value->find(separator);
                   at != std::string::npos) {
                 record.key = record.value->substr(0, at);
                 record.value->erase(0, at + separator.size());
               }
             client.produce(records, compression);
           }));
}

void consume(Call& call) {
  RecordPrinter printer(call, "%v\n");
  const std::string range = call.text("offset", "start");
  const std::size_t colon = range.find(':');
  KafkaClient client(find_endpoint(call, "kafka"));
  client.open_topic(call.operands[0], false);
  std::optional<ValueDecoder> decoder;
  if (call.has("decode")) decoder.emplace(call, call.operands[0]);
  auto next = find_offsets(client, colon == 0 ? "start" : range.substr(0, colon));
  auto until = colon == std::string::npos ? KafkaClient::Offsets() : find_offsets(client, range.substr(colon + 1));
  if (const std::int64_t only = call.number("partition", -1, 0); only >= 0) {
    std::erase_if(next, [&](const auto& each) { return each.first != only; });
    if (next.empty()) fail("there is no partition " + std::to_string(only), exit_code::not_found);
  }
  const auto is_beyond = [&](std::int32_t partition, std::int64_t offset) {
    return !until.empty() && offset >= until[partition];
  };
  do {
    std::erase_if(next, [&](const auto& each) { return is_beyond(each.first, each.second); });
    client.fetch(next, printer.wait_ms(), [&](const Record& record) {
      return is_beyond(record.partition, record.offset) || printer.print(decoder ? decoder->decoded(record) : record);
    });
    if (decoder) decoder->forget_subjects();
  } while (printer.flush() && !next.empty());
}

void tail(Call& call) {
  RecordPrinter printer(call, "");
  const std::string& source = call.operands[0];
  const std::string path =
      call.has("queue") ? "/api/v1/queues/" + escape_path(call.text("vhost", "/")) + "/" + escape_path(source) + "/tail"
                        : with_query("/api/v1/mqtt/tail", "name", source);
  if (call.has("vhost") && !call.has("queue")) fail_usage("--vhost needs --queue");
  call.admin().follow(path, [&](std::string_view event, const Json& data) {
    if (event == "problem") fail(data.text("detail"));
    if (event == "ready")
      call.err << "waiting for messages" << (call.has("queue") ? "" : "; those of an AMQP queue need --queue")
               << std::endl;
    if (event == "dropped")
      call.err << counted(number_of(data, "messages"), "message") << " skipped: too many at once\n";
    if (event.empty() || event == "message") printer.print(record_in(data, call.has("queue") ? "exchange" : "name"));
    return printer.flush();
  });
}

void mqtt_pub(Call& call) {
  const std::uint8_t qos = qos_of(call);
  clients::MqttClient client(find_endpoint(call, "mqtt"), {call.text("client-id")});
  say_sent(call, read_records(call, {call.operands[0]},
                              [&](Records& records) { check_sent(client.publish(records, qos, call.has("retain"))); }));
  client.disconnect();
}

void mqtt_sub(Call& call) {
  RecordPrinter printer(call, "%t %v\n");
  clients::MqttClient client(find_endpoint(call, "mqtt"), {call.text("client-id")});
  client.subscribe(call.operands, qos_of(call));
  do {
    client.receive(printer.wait_ms(), [&](const Record& record) { return printer.print(record); });
    printer.flush();  // they are acknowledged only when they are written
    client.acknowledge();
  } while (printer.flush());
  client.disconnect();
}

void mqtt_retained(Call& call) {
  print_pages(call, with_query("/api/v1/mqtt/retained", "name", call.operands.empty() ? "" : call.operands[0]), "name");
}

void amqp_publish(Call& call) {
  clients::AmqpClient client(find_endpoint(call, "amqp"), call.text("vhost", "/"));
  say_sent(call, read_records(call, {call.text("exchange"), call.operands[0]},
                              [&](Records& records) { check_sent(client.publish(records)); }));
  client.close();
}

void amqp_get(Call& call) {
  RecordPrinter printer(call, "%v\n");
  clients::AmqpClient client(find_endpoint(call, "amqp"), call.text("vhost", "/"));
  const auto print = [&](const Record& record) {
    printer.print(record);
    printer.flush();  // it is acknowledged only when it is written
  };
  const std::int64_t wanted = call.number("count", 1, 1);
  std::int64_t got = 0;
  while (got < wanted && client.get(call.operands[0], print)) ++got;
  client.close();
  if (got == 0) fail("the queue is empty", exit_code::not_found);
}

void amqp_peek(Call& call) {
  print_pages(
      call,
      "/api/v1/queues/" + escape_path(call.text("vhost", "/")) + "/" + escape_path(call.operands[0]) + "/messages",
      "exchange");
}

}  // namespace braid::cli
