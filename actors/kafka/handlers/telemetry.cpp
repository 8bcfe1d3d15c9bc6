// Braid, Apache-2.0.
//
// GetTelemetrySubscriptions and PushTelemetry (KIP-714). What is wanted of a client follows from the subscriptions and
// from who it is, each time anew: nothing is kept of one that only asks.
#include "actors/core/work_elsewhere.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/session.hpp"
#include "actors/metrics/client_telemetry.hpp"

namespace braid::kafka {

namespace {

TelemetryClient telemetry_client(Session& session, const Uuid& instance) {
  return {instance,
          session.access().principal().name,
          std::string(session.client_id()),
          session.software_name(),
          session.software_version(),
          session.peer_ip(),
          std::to_string(session.peer_port())};
}

/// `work(telemetry, resources, response)` runs on another thread, for one request of a connection at a time.
template <class Response, class Work>
void answer_elsewhere(Session& session, const Call& call, Work work) {
  const auto response = std::make_shared<Response>();
  session.hold_requests();
  const auto respond = [&session, call, response] {
    if (session.is_ended()) return;
    session.respond(call, *response);
    session.release_requests();
  };
  work_elsewhere(
      &session,
      [response, work = std::move(work), telemetry = session.access().telemetry(),
       resources = session.access().resource_configs()] { work(*telemetry, *resources, *response); },
      respond,
      [response, respond] {
        response->error_code = ErrorCode::unknown_server_error;
        respond();
      });
}

}  // namespace

void get_telemetry_subscriptions(Session& session, const Call& call, GetTelemetrySubscriptionsRequest request) {
  using Response = GetTelemetrySubscriptionsResponse;
  Uuid& instance = request.client_instance_id;
  if (instance == Uuid{})
    for (const std::size_t at : {0u, 8u}) store_big(instance.data() + at, session.loop().random());
  answer_elsewhere<Response>(
      session, call,
      [client = telemetry_client(session, instance)](ClientTelemetry& telemetry, const ResourceConfigs& resources,
                                                     Response& response) {
        const WantedMetrics wanted = telemetry.wanted_of(resources, client);
        response.client_instance_id = client.instance;
        response.subscription_id = wanted.id;
        for (const Compression codec : {Compression::zstd, Compression::lz4, Compression::gzip, Compression::snappy})
          response.accepted_compression_types.push_back(static_cast<std::int8_t>(codec));
        response.push_interval_ms = wanted.interval_ms;
        response.telemetry_max_bytes = ClientTelemetry::kMostPushedBytes;
        response.delta_temporality = false;  // a push that is lost takes nothing from a counter
        response.requested_metrics.assign(wanted.prefixes.begin(), wanted.prefixes.end());
      });
}

void push_telemetry(Session& session, const Call& call, PushTelemetryRequest request) {
  if (request.client_instance_id == Uuid{})
    return refuse<PushTelemetryResponse>(session, call, ErrorCode::invalid_request);
  const ClientTelemetry::Push push{request.subscription_id, request.terminating,
                                   static_cast<Compression>(request.compression_type), std::move(request.metrics)};
  answer_elsewhere<PushTelemetryResponse>(
      session, call,
      [push, client = telemetry_client(session, request.client_instance_id), now_ms = session.loop().now_ms()](
          ClientTelemetry& telemetry, const ResourceConfigs& resources, PushTelemetryResponse& response) {
        response.error_code = telemetry.push(resources, client, push, now_ms);
      });
}

}  // namespace braid::kafka
