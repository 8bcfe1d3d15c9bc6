// Braid, Apache-2.0.
//
// Mosquitto's options that need no more than a line of a table.
#pragma once

#include <string_view>

namespace braid::mosquitto {

/// One that is a setting here.
struct SameOption {
  std::string_view option, setting;
  std::string_view unit = {};
  std::string_view for_zero = {};  ///< where 0 means "no limit"
};

inline constexpr SameOption kSameOptions[] = {
    {"max_inflight_messages", "mqtt.max_inflight", "", "65535"},
    {"max_queued_messages", "mqtt.max_queued_messages", "", "1000000000"},
    {"max_queued_bytes", "mqtt.max_queued_bytes", "", "1TiB"},
    {"max_packet_size", "mqtt.max_packet_bytes", "", "64MiB"},
    {"max_keepalive", "mqtt.max_keep_alive_s", "", "unlimited"},
    {"max_topic_alias", "mqtt.topic_alias_maximum"},
    {"queue_qos0_messages", "mqtt.queue_qos0"},
    {"retain_available", "mqtt.retain_available"},
    {"sys_interval", "mqtt.sys_interval", "s", "off"},
    {"memory_limit", "limits.memory_budget_bytes", "", "auto"},
    {"psk_file", "tls.psk_file"},
};

/// Of a bridge: one that is a field of `mqtt.bridges`.
inline constexpr SameOption kBridgeOptions[] = {
    {"remote_clientid", "client_id"}, {"clientid", "client_id"},
    {"remote_username", "user"},      {"username", "user"},
    {"remote_password", "password"},  {"password", "password"},
    {"try_private", "try_private"},   {"keepalive_interval", "keep_alive_s"},
    {"bridge_cafile", "ca"},          {"bridge_certfile", "certificate"},
    {"bridge_keyfile", "key"},
};

/// One that has no setting. With `harmless_value` nothing is missed; "*" stands for any.
struct OtherOption {
  std::string_view option, harmless_value, why;
};

inline constexpr std::string_view kAlwaysStored = "acknowledged data is always stored, in storage.path",
                                  kByServiceManager = "configure this in the service manager",
                                  kOneLog = "the log goes to the standard error; see log.level and log.format",
                                  kNoPlugins =
                                      "there are no plugins; see security.http.url, security.ldap, security.jwt",
                                  kFixedTls = "Braid always offers TLS 1.2 and 1.3",
                                  kOneFile = "CA certificates must be in one file";

inline constexpr OtherOption kOtherOptions[] = {
    {"persistence", "*", kAlwaysStored},
    {"persistence_location", "*", kAlwaysStored},
    {"persistence_file", "", "the sessions and retained messages in it are not read"},
    {"autosave_interval", "*", kAlwaysStored},
    {"autosave_on_changes", "*", kAlwaysStored},
    {"pid_file", "*", kByServiceManager},
    {"user", "*", kByServiceManager},
    {"log_dest", "stderr", kOneLog},
    {"log_type", "*", kOneLog},
    {"log_timestamp", "*", kOneLog},
    {"log_timestamp_format", "*", kOneLog},
    {"connection_messages", "*", "see mqtt.events.client"},
    {"set_tcp_nodelay", "*", "it is always set"},
    {"allow_zero_length_clientid", "true", "such clients are always given an identifier"},
    {"allow_duplicate_messages", "false", "overlapping subscriptions always deliver one copy"},
    {"upgrade_outgoing_qos", "false", "a message is never sent above its own QoS"},
    {"per_listener_settings", "false", "users and ACLs are the same on all listeners"},
    {"use_username_as_clientid", "false", "supported only for users from certificates: see tls.user_as_client_id"},
    {"mount_point", "", "give these clients a tenant, or see mqtt.rewrites"},
    {"message_size_limit", "0", "the limit is on whole packets: mqtt.max_packet_bytes"},
    {"clientid_prefixes", "", "see mqtt.bans, which says who may not connect"},
    {"plugin", "", kNoPlugins},
    {"auth_plugin", "", kNoPlugins},
    {"tls_version", "tlsv1.2", kFixedTls},
    {"capath", "", kOneFile},
    {"bridge_insecure", "false", "the remote broker's certificate must always match its host name"},
    {"cleansession", "false", "a bridge always keeps its sessions"},
    {"start_type", "automatic", "a bridge is always connected"},
    {"restart_timeout", "*", "a bridge tries again after 0.2 to 10 seconds"},
    {"round_robin", "true", "addresses are always tried in order"},
    {"notifications", "false", "a bridge's state is published on this broker only"},
    {"notifications_local_only", "true", "a bridge's state is published on this broker only"},
};

}  // namespace braid::mosquitto
