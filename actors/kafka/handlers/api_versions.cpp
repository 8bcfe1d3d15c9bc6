// Braid, Apache-2.0.
//
// ApiVersions: what is served, straight from the table of handlers. A version that we do not know never gets here: the
// session answers it in version 0 (KIP-511). And UpdateFeatures, which is about the features that it tells of.
#include <algorithm>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstApiVersionsWithSoftware = 3;

/// Clients speak the second generation of transactions (KIP-890) only to a cluster that has it in force. Neither can be
/// turned off here, and older clients are served all the same.
constexpr std::pair<std::string_view, std::int16_t> kFeatures[] = {
    {"group.version", 1}, {"share.version", 1}, {"streams.version", 1}, {"transaction.version", 2}};

/// Letters and digits, with '-' and '.' inside: Kafka's rule for the names of client software.
bool is_software_name(std::string_view text) {
  const auto alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !text.empty() && alphanumeric(text.front()) && alphanumeric(text.back()) &&
         std::all_of(text.begin(), text.end(), [&](char c) { return alphanumeric(c) || c == '-' || c == '.'; });
}

}  // namespace

void api_versions(Session& session, const Call& call, ApiVersionsRequest request) {
  ApiVersionsResponse response;
  if (call.version >= kFirstApiVersionsWithSoftware && (!is_software_name(request.client_software_name.view()) ||
                                                        !is_software_name(request.client_software_version.view()))) {
    response.error_code = ErrorCode::invalid_request;
    return session.respond(call, response);
  }
  session.set_software(request.client_software_name.view(), request.client_software_version.view());
  // Clients that are told of telemetry keep asking what is wanted of them.
  const bool wants_metrics = !session.access().resource_configs()->client_metrics.empty();
  for (const ServedApi& served : served_apis())
    if (wants_metrics || (served.key != ApiKey::get_telemetry_subscriptions && served.key != ApiKey::push_telemetry))
      response.api_keys.push_back(
          {static_cast<std::int16_t>(served.key), served.advertised_from, served.versions.last});
  response.finalized_features_epoch = 1;
  for (const auto& [name, level] : kFeatures) {
    response.supported_features.push_back({Text::literal(name), level, level});
    response.finalized_features.push_back({Text::literal(name), level, level});
  }
  session.respond(call, response);
}

/// All or none, as in Kafka 4. What is asked for is in force already, or cannot be; 0 is the level of what is not
/// there.
void update_features(Session& session, const Call& call, UpdateFeaturesRequest request) {
  constexpr std::size_t most_updates = 100;
  constexpr std::int8_t upgrade = 1, unsafe_downgrade = 3;
  if (!session.access().allow(Verb::alter, kCluster))
    return refuse<UpdateFeaturesResponse>(session, call, ErrorCode::cluster_authorization_failed);
  if (request.feature_updates.size() > most_updates)
    return refuse<UpdateFeaturesResponse>(session, call, ErrorCode::invalid_request);
  UpdateFeaturesResponse response;
  for (const UpdateFeaturesRequest::Update& update : request.feature_updates) {
    const auto known = std::ranges::find_if(kFeatures, [&](const auto& each) { return update.feature == each.first; });
    const std::int16_t level = known == std::end(kFeatures) ? std::int16_t{0} : known->second;
    if (update.max_version_level == level && update.upgrade_type >= upgrade &&
        update.upgrade_type <= unsafe_downgrade) {
      response.results.push_back({update.feature, ErrorCode::none, {}});
      continue;
    }
    response.results.clear();
    response.error_code = ErrorCode::invalid_update_version;
    response.error_message = Text(std::string(update.feature.view().substr(0, 100)) +
                                  (level == 0 ? " is not a feature of Braid"
                                              : " is " + std::to_string(level) + " in Braid, and cannot be changed"));
    break;
  }
  session.respond(call, response);
}

}  // namespace braid::kafka
