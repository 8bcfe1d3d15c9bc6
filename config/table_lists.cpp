// Braid, Apache-2.0.
#include "config/table_lists.hpp"

#include <algorithm>
#include <type_traits>

#include "config/ports.hpp"
#include "config/shared_settings.hpp"
#include "config/table_rows.hpp"

namespace braid {
namespace {

/// Describes the fields of an `Item` one by one, and makes the row of a list of them. A field's default is whatever the
/// struct is initialised with.
template <class Item>
class ListOf {
 public:
  ListOf(std::string_view item, std::int64_t most_items) {
    row_.kind = SettingKind::list;
    row_.item = item;
    row_.maximum = most_items;
  }

  ListOf& text(std::string_view name, std::string Item::*member, std::string_view about) {
    return add<std::string>(name, SettingKind::text, member, about);
  }
  ListOf& flag(std::string_view name, bool Item::*member, std::string_view about) {
    return add<bool>(name, SettingKind::boolean, member, about).usually(Item{}.*member ? "true" : "false");
  }
  template <class Number>
  ListOf& number(std::string_view name, Number Item::*member, std::int64_t least, std::int64_t most,
                 std::string_view about) {
    add<std::int64_t>(name, SettingKind::integer, member, about);
    row_.fields.back().minimum = least;
    row_.fields.back().maximum = most;
    return *this;
  }
  /// `words` in the order of the enum.
  template <class Enum>
  ListOf& choice(std::string_view name, Enum Item::*member, std::vector<std::string_view> words,
                 std::string_view about) {
    describe(name, SettingKind::choice, about).choices = words;
    const auto word_of = [=](const Item& item) { return words.at(static_cast<std::size_t>(item.*member)); };
    members_.push_back({[=](const Item& item) { return SettingValue(std::string(word_of(item))); },
                        [=](Item& item, const SettingValue& value) {
                          item.*member = Enum(std::ranges::find(words, std::get<std::string>(value)) - words.begin());
                        }});
    return usually(word_of(Item{}));
  }

  // Of the field that was described last.
  ListOf& needed() { return row_.fields.back().is_needed = true, *this; }
  ListOf& secret() { return row_.is_secret = row_.fields.back().is_secret = true, *this; }
  ListOf& read_again() { return row_.fields.back().is_read_again = true, *this; }
  ListOf& of_kind(SettingKind kind) { return row_.fields.back().kind = kind, *this; }
  ListOf& usually(std::string_view text) { return row_.fields.back().default_text = text, *this; }

  /// `place(settings)` is the vector of items.
  template <class Place>
  Setting row(std::string_view name, Place place, std::string_view about) const {
    Setting made = row_;
    made.name = name;
    made.text = about;
    made.get = [list = *this, place](const Settings& settings) { return SettingValue(list.to_texts(place(settings))); };
    made.set = [list = *this, place](Settings& settings, const SettingValue& value) {
      place(settings) = list.to_items(std::get<SettingList>(value));
    };
    return made;
  }

 private:
  struct Member {
    std::function<SettingValue(const Item&)> get;
    std::function<void(Item&, const SettingValue&)> set;
  };

  Setting& describe(std::string_view name, SettingKind kind, std::string_view about) {
    Setting& field = row_.fields.emplace_back();
    field.name = name;
    field.kind = kind;
    field.text = about;
    return field;
  }

  template <class Value, class Type>
  ListOf& add(std::string_view name, SettingKind kind, Type Item::*member, std::string_view about) {
    describe(name, kind, about);
    members_.push_back({[member](const Item& item) { return SettingValue(static_cast<Value>(item.*member)); },
                        [member](Item& item, const SettingValue& value) {
                          item.*member = static_cast<Type>(std::get<Value>(value));
                        }});
    return *this;
  }

  SettingList to_texts(const std::vector<Item>& items) const {
    SettingList list;
    const Item usual{};
    for (const Item& item : items) {
      SettingItem& texts = list.emplace_back();
      for (std::size_t i = 0; i < members_.size(); ++i)
        if (const SettingValue value = members_[i].get(item);
            row_.fields[i].is_needed || value != members_[i].get(usual))
          texts.emplace(row_.fields[i].name, shared_setting_text(row_.fields[i], value));
    }
    return list;
  }

  std::vector<Item> to_items(const SettingList& list) const {
    std::vector<Item> items;
    for (const SettingItem& texts : list) {
      Item& item = items.emplace_back();
      for (std::size_t i = 0; i < members_.size(); ++i)
        if (const auto given = texts.find(row_.fields[i].name); given != texts.end())
          if (const auto value = parse_setting(row_.fields[i], given->second)) members_[i].set(item, *value);
    }
    return items;
  }

  Setting row_{};
  std::vector<Member> members_;  ///< by field
};

Setting shared_groups_row() {
  using It = SharedGroupSetting;
  return ListOf<It>("a group", 100)
      .text("group", &It::group, "The group name after `$share/`, or `$queue` for `$queue/` subscriptions.")
      .needed()
      .choice("strategy", &It::strategy, {kSharedStrategies.begin(), kSharedStrategies.end()},
              "As `mqtt.shared_strategy`.")
      .needed()
      .row("mqtt.shared_groups", BRAID_FIELD(mqtt_protocol.shared_groups),
           "Strategies for individual shared subscription groups.");
}

Setting auto_subscriptions_row() {
  using It = AutoSubscription;
  return ListOf<It>("a subscription", 100)
      .text("filter", &It::filter, "With `${clientid}` and `${username}`.")
      .needed()
      .number("qos", &It::qos, 0, 2, "The maximum QoS of the subscription.")
      .usually("0")
      .flag("no_local", &It::no_local, "The client does not receive its own messages.")
      .row("mqtt.auto_subscriptions", BRAID_FIELD(mqtt_protocol.auto_subscriptions),
           "Subscriptions that are added for every client when it connects, if it is authorized for them.");
}

Setting rewrites_row() {
  using It = RewriteSetting;
  return ListOf<It>("a rewrite", 100)
      .text("filter", &It::filter, "An MQTT filter that selects the MQTT topics to rewrite.")
      .needed()
      .text("pattern", &It::pattern, "A regular expression (RE2) that must match the whole MQTT topic.")
      .needed()
      .text("to", &It::to, "The new MQTT topic. It may contain `$1` to `$9`, `${clientid}` and `${username}`.")
      .needed()
      .choice("on", &It::on, {"both", "publish", "subscribe"},
              "Whether it applies to published topics, to subscription filters, or to both.")
      .row("mqtt.rewrites", BRAID_FIELD(mqtt_protocol.rewrites),
           "Rewrites the MQTT topics that clients use. The first entry whose filter and pattern match applies.");
}

Setting topic_metrics_row() {
  return ListOf<CountedFilter>("a counter", 64)
      .text("filter", &CountedFilter::filter, "An MQTT filter.")
      .needed()
      .row("mqtt.topic_metrics", BRAID_FIELD(mqtt_protocol.topic_metrics),
           "Filters for which `/metrics` counts the messages and bytes from and to MQTT clients.");
}

Setting bans_row() {
  using It = BanSetting;
  return ListOf<It>("a ban", 500)
      .text("client", &It::client, "A client identifier.")
      .text("user", &It::user, "A user name.")
      .text("address", &It::address, "An address, or a range such as `10.1.0.0/16`.")
      .text("client_pattern", &It::client_pattern,
            "A regular expression (RE2) that must match the whole client identifier.")
      .text("user_pattern", &It::user_pattern, "A regular expression (RE2) that must match the whole user name.")
      .text("until", &It::until, "When the ban expires, such as `2031-05-01T12:00:00Z`.")
      .text("reason", &It::reason, "The reason, which is shown in the log and to operators.")
      .row("mqtt.bans", BRAID_FIELD(mqtt_protocol.bans),
           "Clients that may not connect. A client is banned if it matches all fields of an entry. `braid ban` manages "
           "the list.");
}

Setting rates_row() {
  using It = RateSetting;
  return ListOf<It>("a rate", 1000)
      .choice("per", &It::per, {"client", "user", "listener"}, "The scope whose connections share the limit.")
      .needed()
      .text("name", &It::name,
            "The name within that scope. If omitted, the limit applies to each one that has no entry of its own.")
      .number("connections", &It::connections, 1, 1000000, "Connections per second. Further connections are rejected.")
      .number("messages", &It::messages, 1, 1000000000, "Published messages per second. Further messages wait.")
      .number("bytes", &It::bytes, 1, 1ll << 40, "Bytes of MQTT topics and payloads per second. Further messages wait.")
      .of_kind(SettingKind::size)
      .row("mqtt.rates", BRAID_FIELD(mqtt_protocol.rates),
           "Rate limits for connecting and publishing. A change applies to new connections.");
}

Setting bridges_row() {
  using It = BridgeSetting;
  return ListOf<It>("a bridge", 100)
      .text("name", &It::name, "Letters, digits, `.`, `-` and `_`.")
      .needed()
      .text("address", &It::address, "`HOST:PORT`. Several comma-separated addresses are tried in order.")
      .needed()
      .choice("version", &It::version, {"5", "3.1.1", "3.1"}, "The MQTT version.")
      .flag("try_private", &It::try_private,
            "Before MQTT 5: identifies the connection as a bridge, as Mosquitto does, so that its messages are not "
            "sent back.")
      .text("client_id", &It::client_id, "The client identifier at the remote broker.")
      .usually("braid.NAME")
      .text("user", &It::user, "Likewise.")
      .text("password", &It::password, "The password. Prefer `${file:PATH}`.")
      .secret()
      .number("keep_alive_s", &It::keep_alive_s, 1, 65535, "The keep alive, in seconds.")
      .usually("60")
      .text("ca", &It::ca, "A PEM file with the CA certificates for the remote broker. Setting it enables TLS.")
      .text("certificate", &It::certificate, "A PEM file with the bridge's client certificate.")
      .text("key", &It::key, "A PEM file with the private key of `cluster.tls.certificate`.")
      .row("mqtt.bridges", BRAID_FIELD(mqtt_protocol.bridges),
           "Remote MQTT brokers that this broker connects to ([mqtt.md](mqtt.md#bridges)).");
}

Setting bridge_topics_row() {
  using It = BridgeTopic;
  return ListOf<It>("a topic", 1000)
      .text("bridge", &It::bridge, "The bridge's name.")
      .needed()
      .text("filter", &It::filter, "An MQTT filter, without the prefixes.")
      .needed()
      .choice("direction", &It::direction, {"out", "in", "both"}, "The direction: to the remote broker, or from it.")
      .number("qos", &It::qos, 0, 1, "The maximum QoS of bridged messages.")
      .usually("1")
      .text("local_prefix", &It::local_prefix, "The prefix of the MQTT topics on this broker.")
      .text("remote_prefix", &It::remote_prefix, "The prefix of the MQTT topics on the remote broker.")
      .row("mqtt.bridge_topics", BRAID_FIELD(mqtt_protocol.bridge_topics), "The MQTT topics that the bridges forward.");
}

}  // namespace

Setting routes_row() {
  return ListOf<RouteSetting>("a route", 100000)
      .text("filter", &RouteSetting::filter, "An MQTT filter.")
      .needed()
      .text("topic", &RouteSetting::topic, "The name of a Braid topic.")
      .needed()
      .row("routes", BRAID_FIELD(routes),
           "MQTT filters, and the Braid topics that store the matching messages. The first matching route applies. A "
           "Braid topic also stores the MQTT topics that have its name as their first level.");
}

Setting more_listeners_row() {
  using It = NamedListener;
  return ListOf<It>("a listener", 100)
      .text("name", &It::name, "The name for the log and for `mqtt.rates`: letters, digits, `.`, `-` and `_`.")
      .needed()
      .choice("protocol", &It::protocol, {kListenerProtocols.begin(), kListenerProtocols.end()},
              "The protocol to serve. `extension` means the protocol of the extension that has the listener's name.")
      .text("bind", &It::bind, "The local address to listen on.")
      .of_kind(SettingKind::ip_address)
      .usually("127.0.0.1")
      .number("port", &It::port, 0, 65535, "The port. 0 picks a free port and logs it.")
      .text("path", &It::path,
            "The path of a Unix socket, instead of an address and a port. Its clients count as loopback clients.")
      .choice("path_users", &It::path_users, {"owner", "group", "all"}, "Who may open the Unix socket.")
      .flag("tls", &It::tls, "Enables TLS, with the certificates and keys of `tls`.")
      .flag("proxy_protocol", &It::proxy_protocol, "The local address to listen on.")
      .number("max_connections", &It::max_connections, 1, 100000000, "Within `limits.max_connections`.")
      .number("max_qos", &It::max_qos, 0, 2, "Within `mqtt.max_qos`.")
      .usually("2")
      .flag("retain_available", &It::retain_available, "Within `mqtt.retain_available`.")
      .text("redirect", &It::redirect, "Like `mqtt.redirect`, which it overrides.")
      .text("advertised", &It::advertised,
            "For Kafka: the address of this node that is advertised to this listener's clients. Other nodes set theirs "
            "on a listener of the same name. By default, it is the address of the main Kafka listener.")
      .of_kind(SettingKind::host_port)
      .row("listeners.more", BRAID_FIELD(more_listeners), "Additional listeners, each with its own settings.");
}

Setting issuers_row() {
  using It = JwtSettings;
  return ListOf<It>("an issuer", 32)
      .text("issuer", &It::issuer, "The `iss` of its tokens.")
      .needed()
      .text("keys", &It::keys, "As `security.jwt.keys`.")
      .text("secret", &It::secret, "As `security.jwt.secret`.")
      .secret()
      .text("audience", &It::audience, "As `security.jwt.audience`.")
      .text("user_claim", &It::user_claim, "As `security.jwt.user_claim`.")
      .usually("sub")
      .text("roles_claim", &It::roles_claim, "As `security.jwt.roles_claim`.")
      .text("tenant_claim", &It::tenant_claim, "As `security.jwt.tenant_claim`.")
      .text("user_prefix", &It::user_prefix, "As `security.jwt.user_prefix`.")
      .row("security.jwt.issuers", BRAID_FIELD(security.more_issuers),
           "Further token issuers. A token is checked only against the keys of the issuer that its `iss` names.");
}

Setting stores_row() {
  using It = StoreSetting;
  return ListOf<It>("a store", 16)
      .text("name", &It::name, "Letters, digits, `.`, `-` and `_`. Do not change it while the store has objects.")
      .needed()
      .choice("kind", &It::kind, {"s3", "azure", "webhdfs", "directory"}, "The type of the store.")
      .text("url", &It::url,
            "The URL of the bucket or container, the URLs of the name nodes with commas between them, or the path of a "
            "directory that all nodes share.")
      .needed()
      .text("prefix", &It::prefix, "Braid's folder in the store: names separated by `/`.")
      .text("region", &It::region, "The region for which S3 requests are signed.")
      .usually("us-east-1")
      .text("user", &It::user, "The S3 access key, or the WebHDFS user.")
      .read_again()
      .text("secret", &It::secret,
            "The S3 secret key, Azure shared access signature, or Hadoop delegation token. Prefer `${file:PATH}`, "
            "which is read again every second.")
      .secret()
      .read_again()
      .text("session_token", &It::session_token, "The session token of temporary S3 keys.")
      .secret()
      .read_again()
      .choice("credentials", &It::credentials, {std::begin(kCredentialSources), std::end(kCredentialSources)},
              "Where the [credentials](storage.md#credentials) come from.")
      .text("credentials_url", &It::credentials_url, "The endpoint that issues them, instead of the cloud's usual one.")
      .text("identity", &It::identity, "The AWS role's ARN, the Google service account, or the Azure client ID.")
      .text("tenant", &It::tenant, "The Azure tenant ID, for `azure_workload`.")
      .text("token_file", &It::token_file, "The file with the token that is exchanged for credentials.")
      .text("kms_key", &It::kms_key, "The KMS key that encrypts new objects, or Azure's encryption scope.")
      .text("storage_class", &It::storage_class,
            "The storage class of new objects, or Azure's access tier. It must allow reading at once.")
      .text("ca", &It::ca, "A PEM file with the CA certificates for the store, instead of the system's.")
      .row("tier.stores", BRAID_FIELD(tier.stores),
           "Object stores for tiered storage ([storage.md](storage.md)), the same on all nodes. A topic that names no "
           "store uses the first.");
}

std::vector<Setting> mqtt_list_rows() {
  return {shared_groups_row(), auto_subscriptions_row(), rewrites_row(), topic_metrics_row(), bans_row(), rates_row(),
          bridges_row(),       bridge_topics_row()};
}

}  // namespace braid
