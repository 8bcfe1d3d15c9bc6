// Braid, Apache-2.0.
#include "connect/kafka/client.hpp"

#include <algorithm>

namespace braid::connect::over_kafka {
namespace {

constexpr Option kOfClient[] = {
    {"mechanism", Option::Kind::choice, "PLAIN", "The SASL mechanism, if a user is set.",
     "PLAIN SCRAM-SHA-256 SCRAM-SHA-512"},
    {"properties.*", Option::Kind::text, "", "Additional librdkafka properties, such as properties.client.rack."},
    {"secrets.*", Option::Kind::secret, "",
     "Secret librdkafka properties, which are never shown, such as secrets.ssl.key.password."}};

/// Beginnings of properties that would run somebody's code in the broker, or take back what a connector promises.
constexpr std::string_view kNotToBeSet[] = {
    "plugin.",           "ssl.engine.",   "ssl.providers",
    "sasl.kerberos.",  // they become a shell's command
    "internal.",         "test.",         "isolation.level",      "acks",   "request.required.acks",
    "transaction",       "delivery.",     "message.timeout.ms",   "group.", "enable.auto.",
    "auto.commit.",      "offset.store.", "enable.partition.eof", "topic.", "auto.offset.reset",
    "enable.idempotence"};

Properties reach_of(const Options& options) {
  const bool logs_in = !options.text("user").empty(), encrypts = options.flag("tls.enabled");
  Properties properties{{"bootstrap.servers", options.text("servers")},
                        {"client.id", "braid-" + options.text("name")},
                        {"security.protocol", std::string(logs_in ? "sasl_" : "") + (encrypts ? "ssl" : "plaintext")},
                        {"ssl.endpoint.identification.algorithm", "https"},
                        {"sasl.kerberos.min.time.before.relogin", "0"},  // never run kinit
                        {"socket.keepalive.enable", "true"},
                        {"socket.nagle.disable", "true"},
                        {"reconnect.backoff.max.ms", "1000"},
                        // Else a server that stands still is taken for one of 2015.
                        {"api.version.fallback.ms", "0"},
                        {"broker.version.fallback", "2.1.0"}};
  if (logs_in) {
    properties.emplace_back("sasl.mechanism", options.text("mechanism"));
    properties.emplace_back("sasl.username", options.text("user"));
    properties.emplace_back("sasl.password", options.text("password"));
  }
  for (const std::string file : {"ca", "certificate", "key"})
    if (const std::string& path = options.text("tls." + file); !path.empty())
      properties.emplace_back("ssl." + file + ".location", path);
  return properties;
}

}  // namespace

const Library& rd() {
  static const Library library;
  if (!library.is_whole()) throw Unavailable("librdkafka is not installed: Debian's package is librdkafka1");
  return library;
}

std::vector<Option> options_with(std::span<const Option> own) {
  return peer::options_with({own, kOfClient});
}

peer::Mistake check_client(const Options& options) {
  for (const std::string prefix : {"properties", "secrets"})
    for (const auto& each : options.below(prefix))
      for (const std::string_view beginning : kNotToBeSet)
        if (each.first.starts_with(beginning)) return {{prefix + '.' + each.first, "cannot be set by a connector"}};
  return peer::check_reach(options);
}

void Client::set(rd_kafka_conf_t* settings, const Properties& properties) const {
  for (const auto& [name, value] : properties)
    if (char error[256]; rd().rd_kafka_conf_set(settings, name.c_str(), value.c_str(), error, sizeof error))
      throw Unavailable(error);
}

Client::Client(const Task& task, Properties usual, Delivered delivered) : task_(task) {
  std::unique_ptr<rd_kafka_conf_t, void (*)(rd_kafka_conf_t*)> settings(rd().rd_kafka_conf_new(),
                                                                        rd().rd_kafka_conf_destroy);
  for (const Properties& each :
       {reach_of(task.options), std::move(usual), task.options.below("properties"), task.options.below("secrets")})
    set(settings.get(), each);
  rd().rd_kafka_conf_set_opaque(settings.get(), this);
  rd().rd_kafka_conf_set_log_cb(settings.get(), nullptr);
  if (delivered) rd().rd_kafka_conf_set_dr_msg_cb(settings.get(), delivered);
  rd().rd_kafka_conf_set_error_cb(settings.get(), [](rd_kafka_t*, int error, const char* reason, void* self) {
    if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
      static_cast<Client*>(self)->are_all_down_ = true;
    else
      static_cast<Client*>(self)->complaint_ = reason;
  });
  char error[256];
  rd_kafka_t* const made =
      rd().rd_kafka_new(delivered ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER, settings.get(), error, sizeof error);
  if (!made) throw Unavailable(error);
  static_cast<void>(settings.release());
  handle_.reset(made, rd().rd_kafka_destroy);
  count_partitions(nullptr, task.options.number("timeout"));
}

void Client::fail(const std::string& what) const {
  constexpr int kFirstWithSoundScram = 0x02060100;
  std::string text = complaint_.empty() ? what : what + ": " + complaint_;
  if (rd().rd_kafka_version() < kFirstWithSoundScram && task_.options.text("mechanism").starts_with("SCRAM") &&
      complaint_.find("SASL") != std::string::npos)
    text.insert(
        0, std::string("Kafka 4 needs librdkafka 2.6.1 for SCRAM, which Braid's tar and image have; this system has ") +
               rd().rd_kafka_version_str() + ". ");
  throw Unavailable(text);
}

void Client::poll(int wait_ms) {
  rd().rd_kafka_poll(get(), wait_ms);
  if (char reason[256]; rd().rd_kafka_fatal_error(get(), reason, sizeof reason)) throw Unavailable(reason);
  if (task_.is_ending && wait_ms > 0) throw Unavailable("no longer waiting for the cluster");
}

bool Client::has_topic(std::string_view name, std::int64_t patience_ms) const {
  const rd_kafka_metadata_t* found = nullptr;
  if (rd().rd_kafka_metadata(get(), 1, nullptr, &found, static_cast<int>(patience_ms)))
    fail("its topics are not known");
  const std::shared_ptr<const rd_kafka_metadata_t> owner(found, rd().rd_kafka_metadata_destroy);
  return std::any_of(found->topics, found->topics + found->topic_cnt,
                     [name](const auto& it) { return name == it.topic; });
}

std::int32_t Client::count_partitions(rd_kafka_topic_t* topic, std::int64_t patience_ms) {
  const std::int64_t until_ms = clients::steady_ms() + patience_ms;
  const rd_kafka_metadata_t* found = nullptr;
  // In growing steps: a refusal is soon known, and a slow answer still gets its time.
  for (std::int64_t step_ms = 200;; step_ms += step_ms / 2) {
    const std::int64_t left_ms = until_ms - clients::steady_ms();
    // Later on all are down whenever the cluster has closed idle connections.
    if (left_ms <= 0 || (!topic && are_all_down_)) fail(task_.options.text("servers") + " does not answer");
    const int wait_ms = static_cast<int>(std::min({step_ms, left_ms, std::int64_t{5000}}));
    const auto error = rd().rd_kafka_metadata(get(), 0, topic, &found, wait_ms);
    if (!error) break;
    poll(20);
  }
  const std::shared_ptr<const rd_kafka_metadata_t> owner(found, rd().rd_kafka_metadata_destroy);
  complaint_.clear();
  if (!topic) return 0;
  const auto error = found->topic_cnt == 1 ? found->topics->err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
  if (error) fail("topic '" + std::string(rd().rd_kafka_topic_name(topic)) + "': " + rd().rd_kafka_err2str(error));
  return found->topics->partition_cnt;
}

}  // namespace braid::connect::over_kafka
