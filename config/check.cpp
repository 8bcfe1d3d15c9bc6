// Braid, Apache-2.0.
#include "config/check.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "config/address.hpp"
#include "config/check_mqtt.hpp"
#include "config/config_list.hpp"
#include "config/delay_levels.hpp"
#include "config/log_components.hpp"
#include "config/origins.hpp"
#include "config/ports.hpp"
#include "config/store_access.hpp"
#include "config/units.hpp"
#include "model/names.hpp"

namespace braid {
namespace {

struct OwnListener {
  std::string_view name;
  const ListenerSettings& listener;
};

std::array<OwnListener, 6> listeners_of(const Settings& settings) {
  return {{{"mqtt", settings.mqtt},
           {"mqtt_websocket", settings.mqtt_websocket},
           {"kafka", settings.kafka},
           {"amqp", settings.amqp},
           {"rocketmq", settings.rocketmq},
           {"http", settings.http}}};
}

std::string setting_name(std::string_view listener, std::string_view field) {
  return "listeners." + std::string(listener) + "." + std::string(field);
}

void check_log_and_traces(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  if (const auto levels = parse_log_components(settings.log_components); !levels)
    conflicts.push_back({"log.components", levels.error()});
  const TraceSettings& traces = settings.traces;
  if (!traces.endpoint.empty() && !traces.endpoint.starts_with("http://") && !traces.endpoint.starts_with("https://"))
    conflicts.push_back({"traces.endpoint", "expected https://... or http://..."});
  if (!traces.authorization.empty() && traces.endpoint.empty())
    conflicts.push_back({"traces.authorization", "requires traces.endpoint"});
  if (!traces.collector_ca.empty() && !traces.endpoint.starts_with("https://"))
    conflicts.push_back({"traces.ca", "requires a traces.endpoint with https://"});
}

/// A browser sends an origin as SCHEME://HOST[:PORT], so nothing else could ever match.
void check_origins(std::string_view origins, std::vector<SettingsConflict>& conflicts) {
  for (const std::string& origin : split_origins(origins)) {
    const std::size_t scheme_end = origin.find("://");
    if (origin == "*" || (scheme_end != std::string::npos && scheme_end > 0 && scheme_end + 3 < origin.size() &&
                          origin.find_first_of("/*?# ", scheme_end + 3) == std::string::npos))
      continue;
    conflicts.push_back({"streams.cors_origins", "'" + origin +
                                                     "' is no origin: expected * or SCHEME://HOST[:PORT], "
                                                     "without a path or a final slash"});
  }
}

void check_rocketmq(const RocketMqSettings& settings, std::vector<SettingsConflict>& conflicts) {
  if (!settings.advertised.empty() && !parse_host_port(settings.advertised))
    conflicts.push_back({"rocketmq.advertised", "expected HOST:PORT"});
  if (!settings.advertised_tls.empty() && !parse_host_port(settings.advertised_tls))
    conflicts.push_back({"rocketmq.advertised_tls", "expected HOST:PORT"});
  if (parse_delay_levels(settings.delay_levels).empty())
    conflicts.push_back({"rocketmq.delay_levels", "expected durations with commas between them, such as 1s,5s,1m"});
}

void check_security(const SecuritySettings& security, std::vector<SettingsConflict>& conflicts) {
  const auto expect = [&](std::string name, const std::string& value, bool holds, std::string text) {
    if (!value.empty() && !holds) conflicts.push_back({"security." + name, std::move(text)});
  };
  const auto has_scheme = [](const std::string& url, const std::string& scheme) {
    return url.starts_with(scheme + "://") || url.starts_with(scheme + "s://");
  };
  const SourceSettings& sources = security.sources;
  expect("http.url", sources.http_url, has_scheme(sources.http_url, "http"), "expected https://... or http://...");
  expect("ldap.url", sources.ldap_url, has_scheme(sources.ldap_url, "ldap"), "expected ldaps://... or ldap://...");
  const bool binds_directly = !sources.ldap_user_dn.empty(), searches = !sources.ldap_users_dn.empty();
  expect("ldap.url", sources.ldap_url, binds_directly ? sources.ldap_user_dn.find("%u") != std::string::npos : searches,
         "requires security.ldap.user_dn, with %u for the user, or security.ldap.users_dn");
  const auto if_set = [](bool flag) { return std::string(flag ? "set" : ""); };
  for (const auto& [name, value] : {std::pair{"user_dn", sources.ldap_user_dn},
                                    {"users_dn", sources.ldap_users_dn},
                                    {"groups_dn", sources.ldap_groups_dn},
                                    {"bind_dn", sources.ldap_bind_dn}})
    expect(std::string("ldap.") + name, value, !sources.ldap_url.empty(), "requires security.ldap.url");
  expect("ldap.bind_dn", sources.ldap_bind_dn, !sources.ldap_bind_password.empty(),
         "requires security.ldap.bind_password");
  expect("ldap.bind_password", sources.ldap_bind_password, !sources.ldap_bind_dn.empty(),
         "requires security.ldap.bind_dn");
  expect("ldap.start_tls", if_set(sources.ldap_start_tls),
         sources.ldap_url.starts_with("ldap://") && sources.ldap_url.find("ldaps://") == std::string::npos,
         "requires a security.ldap.url with ldap://");
  expect("ldap.user_filter", if_set(sources.ldap_user_filter != SourceSettings().ldap_user_filter),
         searches && sources.ldap_user_filter.find("%u") != std::string::npos,
         "needs %u for the user, and requires security.ldap.users_dn");
  for (const auto& [name, flag] :
       {std::pair{"ldap.nested_groups", sources.ldap_nested_groups}, {"ldap.posix_groups", sources.ldap_posix_groups}})
    expect(name, if_set(flag), !sources.ldap_groups_dn.empty(), "requires security.ldap.groups_dn");

  constexpr std::size_t least_secret_bytes = 32;
  const auto has_keys = [&](const JwtSettings& it) {
    return !it.keys.empty() || !it.secret.empty() || has_scheme(it.issuer, "http");
  };
  const JwtSettings& jwt = security.jwt;
  for (const auto& [name, value] : {std::pair{"jwt.issuer", &jwt.issuer},
                                    {"jwt.audience", &jwt.audience},
                                    {"jwt.roles_claim", &jwt.roles_claim},
                                    {"jwt.tenant_claim", &jwt.tenant_claim},
                                    {"jwt.user_prefix", &jwt.user_prefix}})
    expect(name, *value, has_keys(jwt), "requires security.jwt.keys, security.jwt.secret, or an issuer that is a URL");
  expect("jwt.secret", jwt.secret, jwt.secret.size() >= least_secret_bytes, "must have at least 32 bytes");
  std::set<std::string> issuers{"", jwt.issuer};
  for (const JwtSettings& it : security.more_issuers) {
    expect("jwt.issuers", "set", issuers.insert(it.issuer).second, "'" + it.issuer + "' is empty, or is named twice");
    expect("jwt.issuers", "set", has_keys(it), "'" + it.issuer + "' is no URL, so it needs keys or a secret");
    expect("jwt.issuers", it.secret, it.secret.size() >= least_secret_bytes,
           "'" + it.issuer + "' needs a secret of at least 32 bytes");
  }
}

void check_ports(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  struct Taken {
    std::string setting, bind;
    std::uint16_t number;
  };
  std::vector<Taken> taken;
  if (const MemberSettings& cluster = settings.cluster; cluster.seeks_cluster())
    taken.push_back({"listeners.cluster.port", cluster.bind.empty() ? "0.0.0.0" : cluster.bind, cluster.port});
  const auto take = [&](const Taken& wanted) {
    for (const Taken& earlier : taken) {
      if (wanted.number == 0 || wanted.number != earlier.number) continue;
      if (wanted.bind != earlier.bind && !is_wildcard(wanted.bind) && !is_wildcard(earlier.bind)) continue;
      conflicts.push_back(
          {wanted.setting, "port " + std::to_string(wanted.number) + " is taken by " + earlier.setting});
    }
    taken.push_back(wanted);
  };
  for (const auto& [name, listener] : listeners_of(settings)) {
    const auto ports = ports_of(listener, settings.tls);
    if (listener.enabled && ports.empty() && name != "rocketmq")
      conflicts.push_back({setting_name(name, "port"),
                           "the listener has no TLS port either; give it one, with tls.certificate, or set " +
                               setting_name(name, "enabled") + " to false"});
    for (const ListenerPort port : ports)
      take({setting_name(name, port.encrypted ? "tls_port" : "port"), listener.bind, port.number});
  }
  for (const NamedListener& more : settings.more_listeners)
    if (more.port != kPortOff) take({"listeners.more", more.bind, static_cast<std::uint16_t>(more.port)});
}

void check_more_listeners(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  constexpr std::size_t longest_socket_path = 107;
  const NamedListener usual;
  std::set<std::string> names;
  // Earlier releases allowed the name "rocketmq" here.
  for (const std::string_view own : kListenerProtocols)
    if (own != "rocketmq" || !ports_of(settings.rocketmq, settings.tls).empty())
      names.insert({std::string(own), std::string(own) + "_tls"});
  for (const NamedListener& it : settings.more_listeners) {
    const auto refuse = [&](bool is_wrong, const std::string& text) {
      if (is_wrong) conflicts.push_back({"listeners.more", "'" + it.name + "' " + text});
    };
    refuse(!is_plain_name(it.name), "is not a valid name: use 1 to 64 letters, digits, '.', '-' and '_'");
    refuse(!names.insert(it.name).second, "is the name of another listener");
    refuse(it.path.empty() == (it.port == kPortOff), "needs either a port or a path");
    refuse(it.tls && !settings.tls.is_set(), "needs tls.certificate");
    refuse(!is_mqtt(it.protocol) && (it.max_qos != usual.max_qos || !it.retain_available || !it.redirect.empty()),
           "has settings that apply only to MQTT listeners");
    refuse(it.protocol != ListenerProtocol::kafka && !it.advertised.empty(),
           "has an advertised address, which applies only to Kafka listeners");
    refuse(!is_mqtt_text(it.redirect), "has a redirect that is not valid UTF-8 or is longer than 65535 bytes");
    refuse(it.path.empty() && it.path_users != usual.path_users, "has path_users without a path");
    if (it.path.empty()) continue;
    refuse(!it.path.starts_with('/') || it.path.size() > longest_socket_path,
           "needs an absolute path of at most 107 bytes");
    refuse(it.bind != usual.bind, "has a path, so it cannot have a bind address");
    refuse(it.protocol == ListenerProtocol::kafka,
           "needs a port, because Kafka clients cannot be sent to a Unix socket");
  }
  for (const std::string& range : split_config_list(settings.proxies))
    if (!is_address_range(range))
      conflicts.push_back({"listeners.proxies", "'" + range + "' is not an IP address or range"});
}

void check_stores(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  std::set<std::string> names, places;
  for (const StoreSetting& it : settings.tier.stores) {
    const auto refuse = [&](bool is_wrong, const std::string& text) {
      if (is_wrong) conflicts.push_back({"tier.stores", "'" + it.name + "' " + text});
    };
    refuse(!is_plain_name(it.name), "is not a valid name: use 1 to 64 letters, digits, '.', '-' and '_'");
    refuse(!names.insert(it.name).second, "is the name of another store");
    refuse(!places.insert(it.url.substr(0, it.url.find_last_not_of('/') + 1) + "/" + it.prefix).second,
           "has the url and the prefix of another store");
    bool is_plain = true;
    for (std::size_t at = 0; !it.prefix.empty() && at <= it.prefix.size();) {
      const std::string part = it.prefix.substr(at, it.prefix.find('/', at) - at);
      is_plain = is_plain && is_plain_name(part) && !part.starts_with('.');
      at += part.size() + 1;
    }
    refuse(!is_plain, "has an invalid prefix: use names separated by '/'");
    if (it.kind == StoreKind::directory) {
      refuse(!it.url.starts_with('/'), "needs an absolute path as its url");
      refuse(!it.user.empty() || !it.secret.empty() || !it.ca.empty(),
             "is a directory, so it cannot have a user, secret or ca");
    } else {
      const auto is_wrong = [](const std::string& url) {
        return (!url.starts_with("http://") && !url.starts_with("https://")) ||
               url.find_first_of("?#@ ") != std::string::npos;
      };
      refuse(it.kind == StoreKind::webhdfs ? it.url.empty() || std::ranges::any_of(split_config_list(it.url), is_wrong)
                                           : is_wrong(it.url),
             "needs a url with http:// or https://, and without a query or a user");
    }
    const bool has_keys = it.credentials == CredentialSource::keys;
    if (const auto problem = check_store_access(it))
      refuse(true, "has a mistake: " + problem->first + " " + problem->second);
    refuse(has_keys && it.kind == StoreKind::s3 && (it.user.empty() || it.secret.empty()), "needs a user and a secret");
    refuse(it.kind == StoreKind::s3 ? !is_plain_name(it.region) : it.region != StoreSetting().region,
           "has an invalid region, or has a region but is not S3");
    refuse(has_keys && it.kind == StoreKind::azure && (!it.user.empty() || it.secret.empty()),
           "needs a shared access signature for its secret, and no user");
  }
}

/// Half of TLS must not look like all of it to whoever has set it.
void check_tls(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  const TlsSettings& tls = settings.tls;
  const auto needs = [&](std::string name, bool is_set, std::string_view other_name, const std::string& other) {
    if (is_set && other.empty()) conflicts.push_back({std::move(name), "requires " + std::string(other_name)});
  };
  needs("tls.certificate", !tls.certificate.empty(), "tls.key", tls.key);
  needs("tls.key", !tls.key.empty(), "tls.certificate", tls.certificate);
  needs("tls.client_ca", !tls.client_ca.empty(), "tls.certificate", tls.certificate);
  needs("tls.client_certificates", tls.client_certificates != ClientCertificates::automatic, "tls.client_ca",
        tls.client_ca);
  needs("tls.chain", !tls.chain.empty(), "tls.certificate", tls.certificate);
  needs("tls.crl", !tls.crl.empty(), "tls.client_ca", tls.client_ca);
  needs("rocketmq.advertised_tls", !settings.rocketmq_protocol.advertised_tls.empty() && !tls.is_set(),
        "tls.certificate", tls.certificate);
  needs("kafka.advertised_tls", !settings.kafka_protocol.advertised_tls.empty() && !tls.is_set(), "tls.certificate",
        tls.certificate);
  const Settings defaults;
  const auto listeners = listeners_of(settings), usual = listeners_of(defaults);
  for (std::size_t i = 0; i < listeners.size(); ++i) {
    const std::int32_t port = listeners[i].listener.tls_port;
    needs(setting_name(listeners[i].name, "tls_port"), port > 0 && port != usual[i].listener.tls_port && !tls.is_set(),
          "tls.certificate", tls.certificate);
  }

  // The name of a file that is not there is logged, and a key must never be.
  for (const auto& [name, value] : {std::pair{"tls.certificate", &tls.certificate}, std::pair{"tls.key", &tls.key}})
    if (value->find("-----BEGIN") != std::string::npos)
      conflicts.push_back({name, "expected the name of a file, not its content"});
  const auto certificates = split_config_list(tls.certificate).size(), keys = split_config_list(tls.key).size();
  if (!tls.certificate.empty() && !tls.key.empty() && certificates != keys)
    conflicts.push_back(
        {"tls.key", "expected as many files as tls.certificate has, which is " + std::to_string(certificates)});
}

void check_cluster(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  const MemberSettings& it = settings.cluster;
  const auto refuse = [&](bool is_wrong, std::string name, std::string text) {
    if (is_wrong) conflicts.push_back({"cluster." + name, std::move(text)});
  };
  const auto seeds = split_config_list(it.seeds);
  refuse(seeds.empty() && !it.seeds.empty(), "seeds", "expected HOST:PORT,HOST:PORT,...");
  for (const std::string& seed : seeds) {
    const auto address = parse_host_port(seed);
    refuse(!address || is_wildcard(address->host), "seeds", "expected the HOST:PORT of a node, not '" + seed + "'");
  }
  refuse(!it.seeds.empty() && !it.service.empty(), "service", "cannot be combined with cluster.seeds");
  refuse(it.service.empty() && it.service_seeds != MemberSettings().service_seeds, "service_seeds",
         "requires cluster.service");
  refuse(it.certificate.empty() != it.key.empty() || it.key.empty() != it.ca.empty(), "tls.certificate",
         "must be set together with cluster.tls.key and cluster.tls.ca");
  refuse((it.certificate + it.key).find_first_of(",\n") != std::string::npos, "tls.certificate",
         "this setting and cluster.tls.key must each name one file");
  refuse(!it.ca.empty() && it.ca == settings.tls.client_ca, "tls.ca",
         "must differ from tls.client_ca, or every client could join as a node");
  refuse(!it.ca.empty() && !it.secret.empty(), "secret",
         "has no effect with cluster.tls, which authenticates nodes by certificate; remove it");
  refuse(
      it.seeks_cluster() && (it.secret + it.join_token + it.ca).empty() && !trusts_any_node(settings), "secret",
      "required unless all nodes are on loopback; use the same value on each (`openssl rand -hex 24` generates one)");

  const auto roles = split_config_list(settings.roles), all = split_config_list(Settings().roles);
  const auto known = std::ranges::count_if(all, [&](const auto& role) { return std::ranges::count(roles, role) == 1; });
  if (roles.empty() || known != std::ssize(roles))
    conflicts.push_back({"node.roles", "expected a comma-separated list of broker, journal and meta"});
  else if (roles.size() < all.size() && !it.seeks_cluster())
    conflicts.push_back({"node.roles", "a node without seeds or a join token must have all roles"});
  if (settings.rack.size() > 64) conflicts.push_back({"node.rack", "must be at most 64 bytes"});
}

void check_sizes(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  const auto& kafka = settings.kafka_protocol;
  if (kafka.group_min_session_timeout_ms > kafka.group_max_session_timeout_ms)
    conflicts.push_back(
        {"kafka.group_min_session_timeout", "expected at most kafka.group_max_session_timeout, which is " +
                                                format_duration(kafka.group_max_session_timeout_ms)});
  auto at_most = [&](std::string_view name, std::uint64_t value, std::string_view limit_name, std::uint64_t limit) {
    if (value <= limit) return;
    conflicts.push_back({std::string(name), "expected at most " + std::string(limit_name) + ", which is " +
                                                format_size(static_cast<std::int64_t>(limit))});
  };
  const auto max_message_bytes = static_cast<std::uint64_t>(settings.topic_defaults.max_message_bytes);
  at_most("topic_defaults.max_message_bytes", max_message_bytes, "kafka.max_request_bytes", kafka.max_request_bytes);
  at_most("topic_defaults.max_message_bytes", max_message_bytes, "storage.file_bytes", settings.storage.file_bytes);
  at_most("mqtt.max_packet_bytes", settings.mqtt_protocol.max_packet_bytes, "limits.max_inflight_bytes",
          settings.limits.max_inflight_bytes);
}

void check_routes(const Settings& settings, std::vector<SettingsConflict>& conflicts) {
  std::set<std::string_view> filters;
  for (const auto& route : settings.routes) {
    if (const auto problem = topic_filter_problem(route.filter); !problem.empty())
      conflicts.push_back(
          {"routes", "'" + route.filter + "' is not a valid MQTT topic filter: " + std::string(problem)});
    else if (!filters.insert(route.filter).second)
      conflicts.push_back({"routes", "two routes for the filter '" + route.filter + "'"});
    if (const auto problem = topic_name_problem(route.topic); !problem.empty())
      conflicts.push_back({"routes", "'" + route.topic + "' is not a valid topic name: " + std::string(problem)});
  }
}

}  // namespace

std::string_view topic_filter_problem(std::string_view filter) {
  if (filter.empty()) return "it is empty";
  if (filter.size() > 65535) return "it is longer than 65535 bytes";
  if (filter.find('\0') != std::string_view::npos) return "it contains a zero byte";
  for (std::size_t start = 0; start <= filter.size();) {
    const auto end = std::min(filter.find('/', start), filter.size());
    const auto level = filter.substr(start, end - start);
    if (level.find('#') != std::string_view::npos && (level != "#" || end != filter.size()))
      return "'#' must be the whole last level";
    if (level.find('+') != std::string_view::npos && level != "+") return "'+' must be a whole level";
    start = end + 1;
  }
  return {};
}

bool needs_login(const Settings& settings) {
  if (settings.security.authentication != Authentication::automatic)
    return settings.security.authentication == Authentication::required;
  if (settings.security.allow_unauthenticated) return false;
  if (settings.has_required_login) return true;
  // A proxy on this machine is there for others.
  const auto is_reached_from_elsewhere = [](const auto& it) { return !is_loopback(it.bind) || it.proxy_protocol; };
  for (const auto& [name, listener] : listeners_of(settings))
    if (listener.enabled && is_reached_from_elsewhere(listener)) return true;
  return std::ranges::any_of(settings.more_listeners, is_reached_from_elsewhere);
}

bool trusts_any_node(const Settings& settings) {
  const MemberSettings& it = settings.cluster;
  if (settings.security.authentication == Authentication::off) return true;
  if (it.seeds.empty() || !(it.bind.empty() || is_loopback(it.bind))) return false;
  for (const std::string& each : split_config_list(it.seeds + "," + it.advertised))
    if (const auto address = parse_host_port(each);
        address && address->host != "localhost" && !is_loopback(address->host))
      return false;
  return true;
}

std::vector<SettingsConflict> check_settings(const Settings& settings) {
  std::vector<SettingsConflict> conflicts;
  check_security(settings.security, conflicts);
  check_ports(settings, conflicts);
  check_more_listeners(settings, conflicts);
  check_tls(settings, conflicts);
  check_cluster(settings, conflicts);
  check_sizes(settings, conflicts);
  check_stores(settings, conflicts);
  check_mqtt(settings.mqtt_protocol, conflicts);
  check_routes(settings, conflicts);
  check_log_and_traces(settings, conflicts);
  check_rocketmq(settings.rocketmq_protocol, conflicts);
  check_origins(settings.streams.cors_origins, conflicts);
  return conflicts;
}

}  // namespace braid
