// Braid, Apache-2.0.
//
// DescribeUserScramCredentials, AlterUserScramCredentials (KIP-554). Keys for an unknown name make a user, who can then
// log in with that password over every protocol.
#include "actors/kafka/handlers/account_changes.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {

using Alteration = AlterUserScramCredentialsRequest;
constexpr std::size_t kMaxSaltBytes = 256, kMostAlteredUsers = 5000;

/// Kafka counts them from 1.
std::optional<security::Hash> hash_of(std::int8_t mechanism) {
  return mechanism == 1 || mechanism == 2 ? std::optional(static_cast<security::Hash>(mechanism - 1)) : std::nullopt;
}

DescribeUserScramCredentialsResponse::Result describe_keys(std::string_view name, const security::User* user) {
  DescribeUserScramCredentialsResponse::Result result;
  result.user = Text(name);
  for (std::int8_t mechanism = 1; user && hash_of(mechanism); ++mechanism)
    if (const auto& keys = user->password.keys_for(*hash_of(mechanism)))
      result.credential_infos.push_back({mechanism, static_cast<std::int32_t>(keys->iterations)});
  if (result.credential_infos.empty()) result.error_code = ErrorCode::resource_not_found;
  return result;
}

/// All that the request says of one user, or nothing of it.
ErrorCode alter_keys(security::Accounts& accounts, const Text& name, const Alteration& request) {
  const security::User* known = accounts.find_user(name.view());
  security::User user = known ? *known : security::User();
  std::set<std::int8_t> named;
  for (const Alteration::Deletion& each : request.deletions) {
    if (each.name != name) continue;
    const auto hash = hash_of(each.mechanism);
    if (!hash) return ErrorCode::unsupported_sasl_mechanism;
    if (!named.insert(each.mechanism).second) return ErrorCode::duplicate_resource;
    if (!std::exchange(user.password.keys[static_cast<std::size_t>(*hash)], std::nullopt))
      return ErrorCode::resource_not_found;
  }
  for (const Alteration::Upsertion& each : request.upsertions) {
    if (each.name != name) continue;
    const auto hash = hash_of(each.mechanism);
    const auto iterations = static_cast<std::uint32_t>(each.iterations);
    if (!hash) return ErrorCode::unsupported_sasl_mechanism;
    if (!named.insert(each.mechanism).second) return ErrorCode::duplicate_resource;
    if (iterations < security::kLeastIterations || iterations > security::kMostIterations || each.salt.empty() ||
        each.salt.size() > kMaxSaltBytes || each.salted_password.size() != digest_bytes(*hash))
      return ErrorCode::unacceptable_credential;
    user.password.set_keys(
        *hash, security::ScramKeys::of_salted(*hash, each.salted_password.view(), each.salt.str(), iterations));
  }
  // To Kafka's tools a user is its keys.
  if (!user.password.is_set() && user.roles.empty() && user.tenant.empty())
    accounts.remove_user(name.view());
  else if (!accounts.put_user(name.view(), std::move(user)))
    return ErrorCode::unacceptable_credential;
  return ErrorCode::none;
}

}  // namespace

void describe_user_scram_credentials(Session& session, const Call& call, DescribeUserScramCredentialsRequest request) {
  const security::AccountsRef accounts = session.access().read_accounts();
  if (!accounts)
    return refuse<DescribeUserScramCredentialsResponse>(session, call, ErrorCode::cluster_authorization_failed);
  respond_with(session, call, SIZE_MAX, [accounts, request = std::move(request)] {
    DescribeUserScramCredentialsResponse response;
    std::map<std::string_view, int> named;
    if (request.users)
      for (const auto& user : *request.users) ++named[user.name.view()];
    for (const auto& [name, times] : named) {
      response.results.push_back(describe_keys(name, times == 1 ? accounts->find_user(name) : nullptr));
      if (times > 1) response.results.back().error_code = ErrorCode::duplicate_resource;
    }
    if (named.empty())
      accounts->each_user([&](std::string_view name, const security::User& user) {
        if (auto result = describe_keys(name, &user); result.error_code == ErrorCode::none)
          response.results.push_back(std::move(result));
      });
    return response;
  });
}

void alter_user_scram_credentials(Session& session, const Call& call, Alteration request) {
  if (request.deletions.size() + request.upsertions.size() > kMostAlteredUsers)
    return session.disconnect("more than 5000 credentials in one request");
  std::vector<AlterUserScramCredentialsResponse::Result> results;
  std::set<std::string_view> seen;
  const auto add_place = [&](const auto& each) {
    if (seen.insert(each.name.view()).second) results.emplace_back().user = each.name;
  };
  std::for_each(request.deletions.begin(), request.deletions.end(), add_place);
  std::for_each(request.upsertions.begin(), request.upsertions.end(), add_place);
  change_accounts(session, call, &AlterUserScramCredentialsResponse::results, std::move(results),
                  [request = std::move(request)](security::Accounts& accounts, auto& places) {
                    for (auto& place : places) place.error_code = alter_keys(accounts, place.user, request);
                  });
}

}  // namespace braid::kafka
