// Braid, Apache-2.0.
#include "actors/links/definition.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "codecs/mqtt/topic.hpp"
#include "config/config_list.hpp"
#include "config/suggest.hpp"
#include "config/units.hpp"
#include "model/names.hpp"

namespace braid::links {
namespace {

constexpr std::array<std::string_view, 25> kFields{
    "name",        "to",       "proxy",      "site",          "user",         "password",       "ca",
    "certificate", "key",      "push",       "pull",          "prefix",       "rename",         "priority",
    "live",        "rate",     "keep_alive", "max_lag",       "latest_first", "free_forwarded", "paused",
    "start",       "retained", "proxy_user", "proxy_password"};
constexpr std::size_t kMaxCredentialBytes = 8192;
constexpr std::int64_t kMaxBytesPerSecond = std::int64_t{1} << 40, kMaxPriority = 1000;
/// Both lists of names then fit into the Hello frame.
constexpr std::size_t kMaxPullNameBytes = 32 << 10;

/// Reads the fields of one definition, and keeps the first error.
class DefinitionReader {
 public:
  explicit DefinitionReader(const Json& given) : given_(given) {}

  Result<Definition, InvalidField> read() {
    if (!given_.get<Json::Object>()) return Unexpected{InvalidField{"", "expected an object with a link's fields"}};
    for (const auto& [field, value] : *given_.get<Json::Object>()) {
      if (std::ranges::count(kFields, field) != 0) continue;
      const std::string near(nearest_name(field, {kFields.begin(), kFields.end()}));
      expect(false, field, near.empty() ? "unknown field" : "unknown field; did you mean '" + near + "'?");
    }
    read_names();
    read_connection();
    read_traffic();
    read_options();
    if (error_) return Unexpected{*error_};
    return std::move(link_);
  }

 private:
  void expect(bool holds, std::string_view field, std::string reason) {
    if (!holds && !error_) error_ = {std::string(field), std::move(reason)};
  }

  template <class Type>
  Type value_of(std::string_view field, std::string_view expected) {
    const Json* const value = given_.find(field);
    if (!value || *value == Json()) return {};
    expect(value->get<Type>() != nullptr, field, "expected " + std::string(expected));
    return value->get<Type>() ? *value->get<Type>() : Type();
  }

  std::string text(std::string_view field) { return value_of<std::string>(field, "a text"); }

  std::set<std::string> texts(std::string_view field, std::size_t limit) {
    std::set<std::string> all;
    for (const Json& each : value_of<Json::Array>(field, "a list of texts")) {
      expect(each.get<std::string>() != nullptr, field, "expected a list of texts");
      if (each.get<std::string>()) all.insert(*each.get<std::string>());
    }
    expect(all.size() <= limit, field, fmt::format("expected at most {} items", limit));
    return all;
  }

  std::int64_t duration_ms(std::string_view field, std::int64_t usual, std::int64_t least, std::int64_t most) {
    const auto ms = text(field).empty() ? usual : parse_duration_ms(text(field)).value_or(-1);
    expect(ms >= least && ms <= most, field,
           fmt::format("expected a duration from {} to {}", format_duration(least), format_duration(most)));
    return ms;
  }

  void read_names() {
    const auto is_name = [](const std::string& name) {
      return is_valid_topic_name(name) && name.size() <= kMaxSiteBytes;
    };
    const std::string expected = fmt::format("expected 1 to {} letters, digits, '.', '_' and '-'", kMaxSiteBytes);
    link_.name = text("name");
    expect(is_name(link_.name), "name", expected);
    link_.site = text("site");
    expect(link_.site.empty() || is_name(link_.site), "site", expected);
  }

  void read_connection() {
    for (const std::string& each : split_config_list(text("to"))) {
      const auto url = parse_url(each);
      expect(url.has_value(), "to", "expected https://HOST[:PORT] or http://HOST[:PORT], without a user or a query");
      if (url) link_.to.push_back(*url);
    }
    expect(!link_.to.empty(), "to", "the address of the other broker is required");
    if (const std::string proxy = text("proxy"); !proxy.empty()) {
      const auto url = parse_url(proxy);
      expect(url && !url->is_encrypted && url->path.empty(), "proxy",
             "expected http://HOST:PORT; a login belongs in proxy_user and proxy_password");
      if (url) link_.proxy = url->address;
    }
    link_.proxy_user = text("proxy_user");
    link_.proxy_password = text("proxy_password");
    expect(link_.proxy_user.empty() || link_.proxy, "proxy_user", "it requires a proxy");
    expect(link_.proxy_user.find(':') == std::string::npos, "proxy_user", "it cannot contain ':'");
    expect(link_.proxy_password.empty() || !link_.proxy_user.empty(), "proxy_password", "it requires proxy_user");
    expect(link_.proxy_user.size() + link_.proxy_password.size() <= kMaxCredentialBytes, "proxy_password",
           "it is longer than 8 KiB, together with proxy_user");
    link_.user = text("user");
    link_.password = text("password");
    expect(link_.user.size() <= kMaxCredentialBytes, "user", "it is longer than 8 KiB");
    expect(link_.password.size() <= kMaxCredentialBytes, "password", "it is longer than 8 KiB");
    link_.ca = text("ca");
    link_.certificate = text("certificate");
    link_.key = text("key");
    expect(link_.certificate.empty() == link_.key.empty(), "certificate", "certificate and key must be used together");
    expect((link_.ca.empty() && link_.certificate.empty()) || std::ranges::all_of(link_.to, &Url::is_encrypted), "to",
           "ca and certificate require https");
  }

  void read_traffic() {
    const std::set<std::string> push = texts("push", kMaxTopics), pull = texts("pull", kMaxTopics);
    const auto expect_carried = [&](std::string_view field, const std::string& topic) {
      expect(push.contains(topic) || pull.contains(topic), field, "'" + topic + "' is neither pushed nor pulled");
    };
    std::map<std::string, std::string> remote_names;
    for (const auto& [topic, name] : value_of<Json::Object>("rename", "a mapping from topics to their remote names")) {
      expect_carried("rename", topic);
      remote_names[topic] = name.get<std::string>() ? *name.get<std::string>() : "";
    }
    std::map<std::string, std::int32_t> priorities;
    for (const auto& [topic, value] : value_of<Json::Object>("priority", "a mapping from topics to numbers")) {
      expect_carried("priority", topic);
      const auto* const number = value.get<std::int64_t>();
      const bool is_valid = number && *number >= -kMaxPriority && *number <= kMaxPriority;
      expect(is_valid, "priority", fmt::format("expected numbers from -{0} to {0}", kMaxPriority));
      if (is_valid) priorities[topic] = static_cast<std::int32_t>(*number);
    }
    const auto remote_name = [&](std::string_view field, const std::string& topic) {
      std::string name = remote_names.contains(topic) ? remote_names[topic] : text("prefix") + topic;
      expect(is_valid_topic_name(topic), field, fmt::format("'{}': {}", topic, topic_name_problem(topic)));
      expect(is_valid_topic_name(name), remote_names.contains(topic) ? "rename" : "prefix",
             fmt::format("'{}': {}", name, topic_name_problem(name)));
      return name;
    };
    for (const std::string& topic : push) link_.push.push_back({topic, remote_name("push", topic), priorities[topic]});
    std::set<std::string> sources;
    std::size_t name_bytes = 0;
    for (const std::string& topic : pull) {
      const Flow& flow = link_.pull.emplace_back(Flow{remote_name("pull", topic), topic, priorities[topic]});
      expect(sources.insert(flow.source).second, "rename", "'" + flow.source + "' is pulled twice");
      name_bytes += flow.source.size() + flow.target.size();
    }
    expect(name_bytes <= kMaxPullNameBytes, "pull", "the names have more than 32 KiB in all");
    for (const std::string& pattern : texts("live", kMaxLivePatterns)) {
      expect(live_pattern_problem(pattern).empty(), "live",
             fmt::format("'{}': {}", pattern, live_pattern_problem(pattern)));
      link_.live.push_back(pattern);
    }
    expect(!push.empty() || !pull.empty() || !link_.live.empty(), "push", "a link requires push, pull or live");
  }

  void read_options() {
    if (const std::string rate = text("rate"); !rate.empty()) {
      link_.bytes_per_second = parse_size_bytes(rate).value_or(0);
      expect(link_.bytes_per_second >= kMinBytesPerSecond && link_.bytes_per_second <= kMaxBytesPerSecond, "rate",
             "expected the bytes of one second, such as 32KB, and at least 100");
    }
    constexpr std::int64_t kYearMs = std::int64_t{365} * 24 * 3'600'000;
    link_.keep_alive_ms = duration_ms("keep_alive", link_.keep_alive_ms, kMinKeepAliveMs, kMaxKeepAliveMs);
    link_.max_lag_ms = duration_ms("max_lag", link_.max_lag_ms, 1000, kYearMs);
    link_.latest_first = value_of<bool>("latest_first", "true or false");
    link_.free_forwarded = value_of<bool>("free_forwarded", "true or false");
    link_.is_paused = value_of<bool>("paused", "true or false");
    link_.carries_retained =
        value_of<bool>("retained", "true or false") || !given_.find("retained") || *given_.find("retained") == Json();
    link_.starts_at_latest = text("start") == "latest";
    expect(link_.starts_at_latest || text("start").empty() || text("start") == "earliest", "start",
           "expected earliest or latest");
    expect(!link_.starts_at_latest || !link_.free_forwarded, "start",
           "with latest, free_forwarded would delete the older records, which are never sent");
  }

  const Json& given_;
  Definition link_;
  std::optional<InvalidField> error_;
};

}  // namespace

std::optional<Url> parse_url(std::string_view text) {
  const bool is_encrypted = text.starts_with("https://");
  if (!is_encrypted && !text.starts_with("http://")) return std::nullopt;
  text.remove_prefix(text.find("//") + 2);
  const auto is_unusable = [](unsigned char c) { return c <= ' ' || c >= 0x7f || c == '@' || c == '?' || c == '#'; };
  if (std::ranges::any_of(text, is_unusable)) return std::nullopt;
  while (text.ends_with('/')) text.remove_suffix(1);
  const std::string authority(text.substr(0, text.find('/')));
  auto address = parse_host_port(authority);
  if (!address) address = parse_host_port(authority + (is_encrypted ? ":443" : ":80"));
  if (!address) return std::nullopt;
  return Url{is_encrypted, *address, authority, std::string(text.substr(authority.size()))};
}

Result<Definition, InvalidField> read_definition(const Json& given) {
  return DefinitionReader(given).read();
}

std::string_view live_pattern_problem(std::string_view pattern) {
  if (!mqtt::valid_topic_filter(pattern)) return "expected an MQTT filter";
  if (pattern.starts_with('$')) return "MQTT topics that begin with '$' do not cross links";
  return pattern.size() > kMaxFilterBytes ? "it is longer than 256 bytes" : "";
}

}  // namespace braid::links
