// Braid, Apache-2.0.
#include "config/mosquitto/conf.hpp"

#include <algorithm>
#include <set>
#include <sstream>

#include "config/address.hpp"
#include "config/config_list.hpp"
#include "config/mosquitto/options.hpp"
#include "config/table.hpp"
#include "config/units.hpp"

namespace braid::mosquitto {
namespace {

using enum Finding::Outcome;

struct Verdict {
  Finding::Outcome outcome;
  std::string text;
};

/// What one listener says about the certificates of its clients.
struct ClientCheck {
  bool is_required = false;
  std::vector<std::pair<std::size_t, std::string>> files;  ///< `cafile` and `crlfile`, with the index of the finding
};

template <class Table>
auto find_option(const Table& table, std::string_view option) {
  const auto at = std::ranges::find(table, option, [](const auto& row) { return row.option; });
  return at == std::end(table) ? nullptr : at;
}

std::vector<std::string> words_of(const std::string& value) {
  std::vector<std::string> words;
  std::istringstream stream(value);
  for (std::string word; stream >> word;) words.push_back(word == "\"\"" ? "" : word);
  return words;
}

/// Mosquitto looks at the first word only.
bool means_true(const std::string& value) {
  const std::string word = value.substr(0, value.find(' '));
  return word == "true" || word == "1";
}

/// As in Mosquitto, an option of a listener or a bridge is for the one that was named last.
class Reader {
 public:
  explicit Reader(const IncludedFiles& included) : included_(included) {}

  void read(const SettingsFile& file, bool may_include) {
    std::istringstream lines(file.text);
    int number = 0;
    for (std::string line; std::getline(lines, line);) {
      ++number;
      std::ranges::replace(line, '\t', ' ');
      std::erase(line, '\r');
      const std::string_view text = without_blanks_around(line);
      if (text.empty() || text.starts_with('#')) continue;
      const std::string option(text.substr(0, text.find(' '))),
          value(without_blanks_around(text.substr(option.size())));
      if (option == "include_dir" && may_include) {
        for (const SettingsFile& each : included_(value)) read(each, false);
        continue;
      }
      auto [outcome, why] = take(option, value);
      made_.findings.push_back({file.name + ':' + std::to_string(number), option, outcome, std::move(why)});
    }
  }

  Migration finish() {
    finish_listeners();
    finish_tls();
    finish_login();
    find_setting("mqtt.bridges")->set(made_.settings, bridges_);
    find_setting("mqtt.bridge_topics")->set(made_.settings, topics_);
    return std::move(made_);
  }

 private:
  Verdict take(const std::string& option, const std::string& value) {
    if (option == "per_listener_settings") is_per_listener_ = means_true(value);
    if (const SameOption* same = find_option(kSameOptions, option))
      return set(same->setting, value == "0" && !same->for_zero.empty() ? std::string(same->for_zero)
                                                                        : value + std::string(same->unit));
    if (const OtherOption* other = find_option(kOtherOptions, option))
      return {other->harmless_value == "*" || other->harmless_value == value ? needless : left_out,
              std::string(other->why)};
    if (option == "persistent_client_expiration") return take_session_expiry(value);
    if (option == "allow_anonymous") return take_anonymous(means_true(value));
    if (option == "password_file") return take_file(made_.password_file, value, "users");
    if (option == "acl_file") return take_file(made_.acl_file, value, "rules");
    if (const auto verdict = take_of_listener(option, value)) return *verdict;
    if (const auto verdict = take_of_tls(option, value)) return *verdict;
    if (const auto verdict = take_of_bridge(option, value)) return *verdict;
    return {left_out, "Braid has no equivalent"};
  }

  Verdict set(std::string_view name, const std::string& text) {
    const Setting& setting = *find_setting(name);
    const auto value = parse_setting(setting, text);
    if (!value) return {left_out, std::string(name) + ": " + value.error()};
    setting.set(made_.settings, *value);
    return {taken, std::string(name)};
  }

  static Verdict set_field(std::string_view list, SettingItem& item, std::string_view name, const std::string& text) {
    const Setting& field = *std::ranges::find(find_setting(list)->fields, name, &Setting::name);
    const std::string whole = std::string(list) + ": " + std::string(name);
    if (!parse_setting(field, text)) return {left_out, whole + " is " + expectation(field)};
    item[std::string(name)] = text;
    return {taken, whole};
  }

  static Verdict take_file(std::string& known, const std::string& file, std::string as) {
    if (!known.empty() && known != file) return {left_out, "Braid has one value for all listeners: " + known};
    known = file;
    return {taken, std::move(as)};
  }

  Verdict take_session_expiry(const std::string& value) {
    constexpr std::string_view units = "hdwmy";
    constexpr std::int64_t hours[] = {1, 24, 7 * 24, 30 * 24, 365 * 24};
    const std::size_t unit = value.empty() ? units.npos : units.find(value.back());
    const auto count = unit == units.npos ? std::nullopt : parse_integer(value.substr(0, value.size() - 1));
    if (!count || *count < 0 || *count > INT32_MAX) return {left_out, "expected a number and one of h, d, w, m, y"};
    return set("mqtt.max_session_expiry_s", std::to_string(*count * hours[unit] * 3600));
  }

  // -- listeners ------------------------------------------------------------------------------------------------------

  /// What is said before any `listener` is of the default one.
  SettingItem& listener() {
    if (!listeners_.empty()) return listeners_.back();
    if (open_listeners_.erase(0) != 0) open_listeners_.insert(1);
    listeners_.push_back({{"port", "1883"}, {"bind", "0.0.0.0"}});
    return listeners_.back();
  }
  Verdict set_of_listener(std::string_view field, const std::string& text) {
    return set_field("listeners.more", listener(), field, text);
  }
  Verdict bind_to(const std::string& host) {
    listener()["bind"] = "127.0.0.1";  // never more than was asked for
    return host == "localhost" ? Verdict{taken, "a listener"} : set_of_listener("bind", host);
  }

  Verdict bind_to_interface() {
    const auto bound = listener().find("bind");
    if (bound != listener().end() && (bound->second == "0.0.0.0" || bound->second == "::")) bound->second = "127.0.0.1";
    return {left_out, "a listener needs an address; it is bound to 127.0.0.1 unless it names one"};
  }

  Verdict add_listener(const std::vector<std::string>& words) {
    if (words.empty()) return {left_out, "expected a port"};
    client_checks_.emplace_back();
    listeners_.emplace_back();
    if (words[0] == "0" && words.size() > 1) return set_of_listener("path", words[1]);
    Verdict verdict = set_of_listener("port", words[0]);
    if (verdict.outcome == taken) verdict = bind_to(words.size() > 1 ? words[1] : "0.0.0.0");
    return verdict.outcome == taken ? Verdict{taken, "a listener"} : verdict;
  }

  std::optional<Verdict> take_of_listener(const std::string& option, const std::string& value) {
    if (option == "listener") return add_listener(words_of(value));
    if (option == "port") return set_of_listener("port", value);
    if (option == "bind_address") return bind_to(value);
    if (option == "bind_interface") return bind_to_interface();
    if (option == "protocol") return set_of_listener("protocol", value == "websockets" ? "mqtt_websocket" : value);
    if (option == "max_qos" || option == "maximum_qos") return set_of_listener("max_qos", value);
    if (option != "max_connections") return std::nullopt;
    return value == "-1" ? Verdict{needless, "see limits.max_connections"} : set_of_listener(option, value);
  }

  /// The first that has nothing of its own becomes `listeners.mqtt`.
  void finish_listeners() {
    if (listeners_.empty()) return;
    for (std::size_t i = 0; i < listeners_.size(); ++i) listeners_[i]["name"] = "mosquitto-" + std::to_string(i + 1);
    find_setting("listeners.more")->set(made_.settings, listeners_);
    auto& more = made_.settings.more_listeners;
    const auto plain = std::ranges::find_if(more, [](const NamedListener& it) {
      return it.protocol == ListenerProtocol::mqtt && it.path.empty() && !it.tls && it.max_connections == 0 &&
             it.max_qos == 2;
    });
    made_.settings.mqtt.enabled = plain != more.end();
    if (plain == more.end()) return;
    made_.settings.mqtt = {plain->bind, plain->port, kPortOff};
    more.erase(plain);
  }

  std::optional<Verdict> take_of_tls(const std::string& option, const std::string& value) {
    TlsSettings& tls = made_.settings.tls;
    if (option == "certfile" || option == "psk_hint") listener()["tls"] = "true";
    if (option == "psk_hint") return Verdict{taken, "listeners.more: tls"};
    if (option == "certfile") return take_file(tls.certificate, value, "tls.certificate");
    if (option == "keyfile") return take_file(tls.key, value, "tls.key");
    if (option == "cafile" || option == "crlfile") {
      client_checks_.back().files.emplace_back(made_.findings.size(), value);
      // These verdicts stand unless finish_tls finds that its listener requires a certificate.
      if (option == "crlfile") return Verdict{needless, "its listener requires no certificate"};
      return take_file(tls.chain, value, "tls.chain");
    }
    if (option == "ciphers") return take_file(tls.ciphers, value, "tls.ciphers");
    if (option == "require_certificate" && means_true(value))
      return client_checks_.back().is_required = true, Verdict{taken, "tls.client_ca, for all listeners with TLS"};
    if (option == "require_certificate")
      return Verdict{needless, "unless another listener requires a certificate, in which case all do"};
    if (option != "use_identity_as_username") return std::nullopt;
    names_user_ = names_user_ || means_true(value);
    return Verdict{taken, "tls.user_from"};
  }

  void finish_tls() {
    Settings& settings = made_.settings;
    if (settings.tls.certificate.empty()) settings.tls.chain.clear();
    std::erase_if(client_checks_, [](const ClientCheck& check) { return !check.is_required; });
    if (client_checks_.empty()) return;
    for (const ClientCheck& check : client_checks_)
      for (const auto& [index, file] : check.files) {
        Finding& finding = made_.findings[index];
        const Verdict verdict = finding.option == "cafile" ? take_file(settings.tls.client_ca, file, "tls.client_ca")
                                                           : take_file(settings.tls.crl, file, "tls.crl");
        finding.outcome = verdict.outcome;
        finding.text = verdict.text;
      }
    if (!names_user_) settings.tls.user_from = CertificateUser::none;
    // Its authorities were left out. Such settings are refused until they are named, where `auto` would ask nobody.
    if (settings.tls.client_ca.empty()) settings.tls.client_certificates = ClientCertificates::required;
  }

  Verdict take_anonymous(bool allows) {
    allows_anonymous_ = allows;
    open_listeners_.erase(listeners_.size());
    if (allows) open_listeners_.insert(listeners_.size());
    return {taken, is_per_listener_ && allows ? "security.authentication, if all listeners allow it"
                                              : "security.authentication"};
  }

  /// Without any listener Mosquitto serves its own machine only, and asks nobody.
  void finish_login() {
    const bool is_any_closed =
        is_per_listener_ && open_listeners_.size() - open_listeners_.count(0) < listeners_.size();
    const bool allows = allows_anonymous_.value_or(listeners_.empty()) && !is_any_closed,
               has_accounts = !made_.password_file.empty() || !made_.acl_file.empty();
    if (listeners_.empty() && allows && !has_accounts) return;
    made_.settings.security.authentication = allows && !has_accounts ? Authentication::off : Authentication::required;
    made_.settings.security.allow_anonymous = allows && has_accounts;
  }

  // -- bridges --------------------------------------------------------------------------------------------------------

  std::optional<Verdict> take_of_bridge(const std::string& option, const std::string& value) {
    if (option == "connection") bridges_.push_back({{"version", "3.1.1"}});
    if (bridges_.empty()) return std::nullopt;
    const auto set_of_bridge = [&](std::string_view field, const std::string& text) {
      return set_field("mqtt.bridges", bridges_.back(), field, text);
    };
    if (option == "connection") return set_of_bridge("name", value);
    if (const SameOption* same = find_option(kBridgeOptions, option)) return set_of_bridge(same->setting, value);
    if (option == "bridge_capath" || option == "bridge_psk" ||
        (option == "bridge_tls_use_os_certs" && means_true(value))) {
      bridges_.back().try_emplace("ca", "to-be-named.pem");  // without any its password would go in the clear
      return Verdict{left_out, "a bridge with TLS needs one CA file as its `ca`, or the broker does not start"};
    }
    if (option == "topic") return add_topic(words_of(value));
    if (option == "bridge_protocol_version")
      return set_of_bridge("version", value == "mqttv50"    ? "5"
                                      : value == "mqttv311" ? "3.1.1"
                                      : value == "mqttv31"  ? "3.1"
                                                            : value);
    if (option != "address" && option != "addresses") return std::nullopt;
    std::vector<std::string> addresses = words_of(value);
    for (std::string& address : addresses)
      if (!parse_host_port(address)) address += ":1883";
    return set_of_bridge("address", join_config_list(addresses));
  }

  /// PATTERN [DIRECTION [QOS [LOCAL-PREFIX REMOTE-PREFIX]]]
  Verdict add_topic(std::vector<std::string> words) {
    constexpr std::string_view fields[] = {"filter", "direction", "qos", "local_prefix", "remote_prefix"};
    if (words.empty() || words.size() > std::size(fields))
      return {left_out, "expected a pattern and at most four more fields"};
    const bool is_lowered = words.size() > 2 && words[2] == "2";
    if (is_lowered) words[2] = "1";
    SettingItem topic{{"bridge", bridges_.back()["name"]}, {"qos", "0"}};
    for (std::size_t i = 0; i < words.size(); ++i)
      if (Verdict verdict = set_field("mqtt.bridge_topics", topic, fields[i], words[i]); verdict.outcome != taken)
        return verdict;
    topics_.push_back(std::move(topic));
    return {taken,
            is_lowered ? "mqtt.bridge_topics, at QoS 1: a message may be delivered twice" : "mqtt.bridge_topics"};
  }

  const IncludedFiles& included_;
  Migration made_;
  SettingList listeners_, bridges_, topics_;
  std::optional<bool> allows_anonymous_;
  std::set<std::size_t> open_listeners_;  ///< that allow anonymous clients, from 1; 0: said before any
  std::vector<ClientCheck> client_checks_ = std::vector<ClientCheck>(1);  ///< the first is of the default listener
  bool is_per_listener_ = false, names_user_ = false;
};

}  // namespace

Migration migrate(const SettingsFile& conf, const IncludedFiles& included) {
  Reader reader(included);
  reader.read(conf, true);
  return reader.finish();
}

std::string to_settings_file(const Settings& settings) {
  std::string text;
  for (const Setting& setting : settings_table()) {
    const SettingValue value = setting.get(settings);
    if (value == setting.get({})) continue;
    text += std::string(setting.name) + ':';
    const auto* items = std::get_if<SettingList>(&value);
    if (!items) text += ' ' + format_setting(setting, value);
    for (const SettingItem& item : items ? *items : SettingList()) {
      const std::string alone = format_setting(setting, SettingList{item});
      text += "\n  - " + alone.substr(1, alone.size() - 2);
    }
    text += '\n';
  }
  return text;
}

}  // namespace braid::mosquitto
