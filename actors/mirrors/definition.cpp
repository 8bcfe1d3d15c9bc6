// Braid, Apache-2.0.
#include "actors/mirrors/definition.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <utility>

#include "config/address.hpp"
#include "config/config_list.hpp"
#include "config/secrets.hpp"
#include "config/store_access.hpp"
#include "config/units.hpp"

namespace braid::mirrors {
namespace {

constexpr auto kStateNames = std::to_array<std::string_view>(
    {"following", "stopped", "reversing", "promoting", "failing_over", "opening", "promoted"});

bool is_http_url(std::string_view list) {
  const std::vector<std::string> urls = split_config_list(list);
  const std::string_view scheme = list.starts_with("https") ? "https://" : "http://";
  return !urls.empty() && std::ranges::all_of(urls, [scheme](const std::string& url) {
    return url.starts_with(scheme) && url.find_first_of("@?# ") == std::string::npos;
  });
}

bool is_kafka_url(std::string_view url) {
  if (!url.starts_with("kafka://") && !url.starts_with("kafkas://")) return false;
  const std::vector<std::string> servers = split_config_list(url.substr(url.find("://") + 3));
  return !servers.empty() &&
         std::ranges::all_of(servers, [](const std::string& each) { return parse_host_port(each).has_value(); });
}

std::string url_in(const Json& json, std::string_view name) {
  std::string url = json.text(name);
  return url.erase(url.find_last_not_of('/') + 1);
}

std::optional<std::string> find_login_problem(const Definition& it) {
  constexpr std::string_view kMechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", kBearerMechanism,
                                              kIamMechanism};
  if (!it.mechanism.empty() && (!it.is_of_kafka() || std::ranges::count(kMechanisms, it.mechanism) == 0))
    return "mechanism: expected PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM, for a source that is "
           "reached by Kafka's protocol";
  const bool is_bearer = it.mechanism == kBearerMechanism, is_iam = it.mechanism == kIamMechanism;
  const bool has_keys = it.aws.credentials == CredentialSource::keys;
  if (is_bearer ? it.token_url.empty() == it.token_file.empty() : !it.token_url.empty())
    return "token_url: the mechanism OAUTHBEARER, and no other, needs either this or token_file";
  if (it.token_url.empty() ? !it.scope.empty() : !is_http_url(it.token_url))
    return "token_url: expected an http:// or https:// address without a password";
  if (!it.token_file.empty() && !is_bearer && !is_iam) return "token_file: it is for OAUTHBEARER and AWS_MSK_IAM";
  if (is_iam == it.aws.region.empty()) return "region: the mechanism AWS_MSK_IAM, and no other, needs it";
  if (!is_iam && (!has_keys || !(it.aws.credentials_url + it.aws.identity).empty()))
    return "credentials: they are for the mechanism AWS_MSK_IAM";
  const bool takes_user = has_keys && !(is_bearer && it.token_url.empty());
  if (!takes_user && !(it.user + it.password).empty()) return "user: this way of logging in has no user or password";
  if (takes_user && it.user.empty() && !(it.password + it.mechanism).empty())
    return "user: a password or mechanism needs a user";
  if (const auto problem = is_iam ? check_store_access(it.aws) : std::nullopt)
    return problem->first + ": " + problem->second;
  return std::nullopt;
}

Result<StoreSetting, std::string> read_aws_access(const Json& json) {
  const auto* const source =
      std::ranges::find(kCredentialSources, json.find("credentials") ? json.text("credentials") : "keys");
  const auto credentials = static_cast<CredentialSource>(source - std::begin(kCredentialSources));
  if (credentials >= CredentialSource::google_workload)
    return Unexpected{"credentials: expected keys, aws_web_identity, aws_container or aws_instance"};
  StoreSetting aws;
  aws.region = json.text("region");
  aws.user = json.text("user");
  aws.secret = json.text("password");
  aws.credentials = credentials;
  aws.credentials_url = json.text("credentials_url");
  aws.identity = json.text("identity");
  aws.token_file = json.text("token_file");
  return aws;
}

std::optional<std::string> find_contradiction(const Definition& it) {
  if (it.name.empty() || it.name.size() > 64 ||
      it.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string::npos)
    return "name: expected 1 to 64 lowercase letters, digits, '-' and '_'";
  if (!is_kafka_url(it.from) && !is_http_url(it.from))
    return "from: expected kafka://HOST:PORT, kafkas://HOST:PORT for TLS, or the http:// or https:// address of a "
           "Braid";
  if (!it.registry.empty() && (!is_http_url(it.registry) || !it.copies_schemas))
    return "registry: expected an http:// or https:// address without a password, for a mirror that copies schemas";
  if (it.registry.empty() && !(it.registry_user + it.registry_password).empty())
    return "registry_user: it needs a registry";
  if (auto problem = find_login_problem(it)) return problem;
  const bool has_tls =
      it.from.starts_with("kafkas:") || it.from.starts_with("https:") || it.registry.starts_with("https:");
  if (!has_tls && !(it.ca + it.certificate + it.key).empty())
    return "from: a CA or certificate needs kafkas:// or https://";
  if (it.interval_ms < 100 || it.interval_ms > 3'600'000) return "interval: expected a duration from 100ms to 1h";
  if (it.max_lag_ms < 1000) return "max_lag: expected a duration of at least 1s";
  return std::nullopt;
}

}  // namespace

Result<Definition, std::string> read_definition(const Json& json) {
  for (std::string field : {"password", "registry_password"})
    if (const std::string problem = secret_problem(json.text(field)); !problem.empty())
      return Unexpected{field.append(": ").append(problem)};
  if (json.text("topics").empty()) return Unexpected{"topics: expected a regular expression for the names of topics"};
  const auto topics = NamePattern::compile(json.text("topics"));
  const auto groups = NamePattern::compile(json.find("groups") ? json.text("groups") : ".*");
  if (!topics || !groups) return Unexpected{topics ? "groups: " + groups.error() : "topics: " + topics.error()};
  const auto is = [&json](std::string_view name, bool value) {
    return json.find(name) && *json.find(name) == Json(value);
  };
  const auto aws = read_aws_access(json);
  if (!aws) return Unexpected{aws.error()};
  Definition it{.name = json.text("name"),
                .topics = *topics,
                .groups = *groups,
                .from = url_in(json, "from"),
                .user = json.text("user"),
                .password = json.text("password"),
                .mechanism = json.text("mechanism"),
                .token_url = url_in(json, "token_url"),
                .scope = json.text("scope"),
                .token_file = json.text("token_file"),
                .aws = *aws,
                .ca = json.text("ca"),
                .certificate = json.text("certificate"),
                .key = json.text("key"),
                .registry = url_in(json, "registry"),
                .registry_user = json.text("registry_user"),
                .registry_password = json.text("registry_password"),
                .copies_acls = !is("acls", false),
                .copies_schemas = !is("schemas", false),
                .follows_deletions = is("deletions", true),
                .is_promoted = is("promoted", true)};
  if (json.find("interval")) it.interval_ms = parse_duration_ms(json.text("interval")).value_or(0);
  if (json.find("max_lag")) it.max_lag_ms = parse_duration_ms(json.text("max_lag")).value_or(0);
  if (auto contradiction = find_contradiction(it)) return Unexpected{std::move(*contradiction)};
  return it;
}

std::int64_t time_of_day_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

std::string_view to_string(TopicState state) {
  return kStateNames.at(static_cast<std::size_t>(state));
}

Offsets offsets_of(const Json& object, std::string_view name) {
  Offsets offsets;
  for (const Json& each : object.items(name))
    offsets.push_back(each.get<std::int64_t>() ? *each.get<std::int64_t>() : -1);
  return offsets;
}

std::optional<TopicConfig> texts_of(const Json& object, std::string_view name) {
  const Json* const member = object.find(name);
  if (!member || !member->get<Json::Object>()) return std::nullopt;
  TopicConfig texts;
  for (const auto& [key, value] : *member->get<Json::Object>()) texts[key] = member->text(key);
  return texts;
}

Json TopicRecord::json() const {
  return Json::Object{
      {"source_id", source_id},
      {"state", to_string(state)},
      {"error", error},
      {"ends", Json::Array(ends.begin(), ends.end())},
      {"source_ends", Json::Array(source_ends.begin(), source_ends.end())},
      {"aborted_transactions", aborted_transactions},
      {"is_copied_again", is_copied_again},
      {"copied_retention",
       copied_retention ? Json(Json::Object(copied_retention->begin(), copied_retention->end())) : Json()},
      {"caught_up", caught_up_ms},
      {"has_missed_tombstones", has_missed_tombstones}};
}

TopicRecord TopicRecord::from_json(const Json& json) {
  const auto* const state = std::ranges::find(kStateNames, json.text("state"));
  return {json.text("source_id"),
          state == kStateNames.end() ? TopicState::stopped : static_cast<TopicState>(state - kStateNames.begin()),
          json.text("error"),
          offsets_of(json, "ends"),
          offsets_of(json, "source_ends"),
          integer_of(json, "aborted_transactions"),
          federation::is_set(json, "is_copied_again"),
          texts_of(json, "copied_retention"),
          integer_of(json, "caught_up"),
          federation::is_set(json, "has_missed_tombstones")};
}

}  // namespace braid::mirrors
