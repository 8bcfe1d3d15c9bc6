// Braid, Apache-2.0.
#include "config/check.hpp"

#include <catch2/catch.hpp>

#include "config/load.hpp"

using namespace braid;

namespace {

std::string conflicts_of(const Settings& settings) {
  std::string text;
  for (const auto& conflict : check_settings(settings)) text += conflict.setting + ": " + conflict.text + "\n";
  return text;
}

}  // namespace

TEST_CASE("the defaults have no conflict") {
  CHECK(conflicts_of(Settings{}).empty());
}

TEST_CASE("any listener that others reach needs a log-in, unless it is not started or that is off") {
  Settings settings;
  for (auto* listener : {&settings.mqtt, &settings.mqtt_websocket, &settings.kafka, &settings.amqp, &settings.http}) {
    *listener = {.bind = "192.0.2.1", .enabled = false};
    CHECK_FALSE(needs_login(settings));
    listener->enabled = true;
    CHECK(needs_login(settings));
    listener->bind = "::1";
  }
  settings.mqtt.bind = "0.0.0.0";
  settings.security.authentication = Authentication::off;
  CHECK_FALSE(needs_login(settings));
}

TEST_CASE("a mistake does not show the line of a password") {
  SettingsSources sources;
  sources.file = SettingsFile{"braid.yaml", "security:\n  admin_passwort: hunter2\n"};
  CHECK(format_mistake(load_settings(sources).error().at(0)).find("hunter2") == std::string::npos);
}

TEST_CASE("two listeners do not share a port, unless their addresses differ or any free one is taken") {
  Settings settings;
  settings.kafka.port = 1883;
  CHECK(conflicts_of(settings) == "listeners.kafka.port: port 1883 is taken by listeners.mqtt.port\n");
  settings.kafka.bind = "127.0.0.2";
  CHECK(conflicts_of(settings).empty());
  settings.mqtt.bind = "0.0.0.0";
  CHECK(conflicts_of(settings) == "listeners.kafka.port: port 1883 is taken by listeners.mqtt.port\n");
  settings.mqtt.enabled = false;
  CHECK(conflicts_of(settings).empty());
  for (auto* listener : {&settings.mqtt, &settings.kafka, &settings.amqp, &settings.http}) listener->port = 0;
  settings.mqtt.enabled = true;
  CHECK(conflicts_of(settings).empty());
}

TEST_CASE("limits that contradict each other are told") {
  Settings settings;
  settings.kafka_protocol.group_min_session_timeout_ms = 3'600'000;
  CHECK(conflicts_of(settings) ==
        "kafka.group_min_session_timeout: expected at most kafka.group_max_session_timeout, which is 30m\n");
  settings = {};
  settings.topic_defaults.max_message_bytes = 300 << 20;
  CHECK(conflicts_of(settings) ==
        "topic_defaults.max_message_bytes: expected at most kafka.max_request_bytes, which is 100MiB\n"
        "topic_defaults.max_message_bytes: expected at most storage.file_bytes, which is 256MiB\n");
  settings = {};
  settings.mqtt_protocol.max_packet_bytes = 65u << 20;
  CHECK(conflicts_of(settings) ==
        "mqtt.max_packet_bytes: expected at most limits.max_inflight_bytes, which is 64MiB\n");
}

TEST_CASE("response information is what a packet can carry") {
  Settings settings;
  settings.mqtt_protocol.response_information = std::string(65535, 'x');
  CHECK(conflicts_of(settings).empty());
  for (const auto& bad : {std::string(65536, 'x'), std::string("\xff"), std::string("a\0b", 3)}) {
    settings.mqtt_protocol.response_information = bad;
    CHECK(conflicts_of(settings) == "mqtt.response_information: expected at most 65535 bytes of UTF-8\n");
  }
}

TEST_CASE("a route has a valid filter, a valid topic, and a filter of its own") {
  Settings settings;
  settings.routes = {{"a/+", "t"}, {"a/+", "u"}, {"a#", "t"}, {"b", "no topic"}};
  const auto conflicts = check_settings(settings);
  REQUIRE(conflicts.size() == 3);
  CHECK(conflicts[0].text == "two routes for the filter 'a/+'");
  CHECK(conflicts[1].text == "'a#' is not a valid MQTT topic filter: '#' must be the whole last level");
  CHECK(conflicts[2].text.starts_with("'no topic' is not a valid topic name: "));
}

TEST_CASE("topic filters are judged as MQTT does") {
  for (const auto* valid : {"#", "+", "a", "/", "a/", "/a", "a/#", "+/+/#", "a/+/b", "$SYS/#", "a//b"}) {
    CAPTURE(valid);
    CHECK(topic_filter_problem(valid).empty());
  }
  CHECK(topic_filter_problem("") == "it is empty");
  CHECK(topic_filter_problem("a/#/b") == "'#' must be the whole last level");
  CHECK(topic_filter_problem("#/a") == "'#' must be the whole last level");
  CHECK(topic_filter_problem("a+") == "'+' must be a whole level");
  CHECK(topic_filter_problem("a/b+/c") == "'+' must be a whole level");
  CHECK(topic_filter_problem(std::string(65536, 'a')) == "it is longer than 65535 bytes");
  CHECK(topic_filter_problem(std::string_view("a\0b", 3)) == "it contains a zero byte");
}

TEST_CASE("a TLS port is in the way of another only when there is a certificate") {
  Settings settings;
  settings.kafka.port = 8883;
  CHECK(conflicts_of(settings).empty());
  settings.tls.certificate = settings.tls.key = "both.pem";
  CHECK(conflicts_of(settings) == "listeners.kafka.port: port 8883 is taken by listeners.mqtt.tls_port\n");
  settings.mqtt.tls_port = kPortOff;
  CHECK(conflicts_of(settings).empty());
  settings.mqtt.port = kPortOff;
  CHECK(conflicts_of(settings).starts_with("listeners.mqtt.port: the listener has no TLS port either"));
}

TEST_CASE("no setting of TLS is taken without those that it needs") {
  const auto mistake_of = [](std::vector<std::string> flags) {
    SettingsSources sources;
    sources.flags = std::move(flags);
    const auto loaded = load_settings(sources);
    return loaded ? std::string() : loaded.error().front().text;
  };
  CHECK(mistake_of({"tls.certificate=a"}) == "tls.certificate: requires tls.key");
  CHECK(mistake_of({"tls.key=a"}) == "tls.key: requires tls.certificate");
  CHECK(mistake_of({"tls.client_ca=a"}) == "tls.client_ca: requires tls.certificate");
  CHECK(mistake_of({"tls.crl=a"}) == "tls.crl: requires tls.client_ca");
  CHECK(mistake_of({"tls.client_certificates=required"}) == "tls.client_certificates: requires tls.client_ca");
  CHECK(mistake_of({"kafka.advertised_tls=a:1"}) == "kafka.advertised_tls: requires tls.certificate");
  CHECK(mistake_of({"listeners.amqp.tls_port=1"}) == "listeners.amqp.tls_port: requires tls.certificate");
  CHECK(mistake_of({"tls.certificate=a,b", "tls.key=a"}) ==
        "tls.key: expected as many files as tls.certificate has, which is 2");
  CHECK(mistake_of({"tls.certificate=a, b", "tls.key=c, d"}).empty());
}

TEST_CASE("lists of MQTT and of listeners are checked item by item") {
  const auto complaint = [](const std::string& flag) {
    const auto loaded = load_settings({{}, {}, {flag}, {}});
    return loaded ? std::string() : loaded.error().front().text;
  };
  const std::pair<const char*, const char*> cases[] = {
      {"mqtt.rewrites=[{filter: a, pattern: '(a)', to: 'b/$2'}]", "may refer only to"},
      {"mqtt.rewrites=[{filter: a, pattern: '(', to: b}]", "not a regular expression"},
      {"mqtt.auto_subscriptions=[{filter: 'a/${host}'}]", "may refer only to"},
      {"mqtt.auto_subscriptions=[{filter: a, qos: 3}]", "expected a number from 0 to 2"},
      {"mqtt.bans=[{reason: none}]", "a ban needs a client"},
      {"mqtt.bans=[{address: 10.0.0.0/33}]", "is not an IP address"},
      {"mqtt.bans=[{user: a, until: '2031-02-30T00:00:00Z'}]", "expected a time"},
      {"mqtt.rates=[{per: user}]", "a rate needs"},
      {"mqtt.bridges=[{name: a, address: 'h:1'}]", "forwards nothing"},
      {"mqtt.bridge_topics=[{bridge: a, filter: b}]", "there is no bridge 'a'"},
      {"listeners.more=[{name: a}]", "needs either a port or a path"},
      {"listeners.more=[{name: mqtt_tls, port: 0}]", "the name of another listener"},
      {"listeners.more=[{name: a, port: 9092}]", "is taken by listeners.kafka.port"},
      {"listeners.more=[{name: a, port: 0, advertised: 'a:1'}]", "only to Kafka listeners"},
      {"listeners.more=[{name: a, port: 0, tls: true}]", "needs tls.certificate"},
      {"listeners.more=[{name: a, port: 0, protocol: amqp, max_qos: 1}]", "only to MQTT listeners"},
  };
  for (const auto& [flag, expected] : cases) CHECK_THAT(complaint(flag), Catch::Contains(expected));
  CHECK(complaint("mqtt.bans=[{user: a, until: '2031-02-28T00:00:00Z'}]").empty());
}

TEST_CASE("a further listener that other machines reach, also through a proxy, makes clients log in") {
  Settings settings;
  settings.more_listeners = {{.name = "near", .port = 0}};
  CHECK_FALSE(needs_login(settings));
  settings.more_listeners[0].proxy_protocol = true;
  CHECK(needs_login(settings));
  settings.more_listeners = {{.name = "far", .bind = "0.0.0.0", .port = 0}};
  CHECK(needs_login(settings));
}
