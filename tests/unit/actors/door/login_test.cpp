// Braid, Apache-2.0.
//
// What needs another machine than the broker's, or a clock that can be trusted.
#include <catch2/catch.hpp>

#include "actors/node/node.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "security/crypto.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {
namespace {

using namespace kafka;

ErrorCode log_in(KafkaClient& client, const std::string& user) {
  REQUIRE(client.call<SaslHandshakeResponse>(SaslHandshakeRequest{"PLAIN"}, 1).error_code == ErrorCode::none);
  return client.call<SaslAuthenticateResponse>(SaslAuthenticateRequest{Bytes::copy('\0' + user + '\0' + "secret")}, 1)
      .error_code;
}

}  // namespace

TEST_CASE("a broker that others reach needs a log-in, not as guest, and a deleted user is gone within a second") {
  KafkaWorld world([](Settings& settings) {
    settings.mqtt.bind = "0.0.0.0";
    settings.security.admin_password = "secret";
  });
  KafkaClient &stranger = world.client(), &admin = world.client(), &ada = world.client();
  CHECK_FALSE(stranger.wait(stranger.send(MetadataRequest{}, 1), 1000));
  REQUIRE(log_in(admin, "admin") == ErrorCode::none);
  AlterUserScramCredentialsRequest users;
  for (const char* name : {"guest", "ada"})
    users.upsertions.push_back(
        {name, 1, 4096, Bytes::copy("salt"), Bytes::copy(stretch(security::Hash::sha256, "secret", "salt", 4096))});
  admin.call<AlterUserScramCredentialsResponse>(users, 0);
  CHECK(log_in(world.client(), "guest") == ErrorCode::sasl_authentication_failed);
  REQUIRE(log_in(ada, "ada") == ErrorCode::none);
  admin.send(AlterUserScramCredentialsRequest{{{"ada", 1}}, {}}, 0);
  CHECK(ada.wait_closed(1000));
}

TEST_CASE("a broker that stops does not wait for the password of a client of Kafka to be checked") {
  KafkaWorld world([](Settings& settings) {
    settings.mqtt.bind = "0.0.0.0";
    settings.security.admin_password = "secret";
  });
  KafkaClient& client = world.client();
  REQUIRE(client.call<SaslHandshakeResponse>(SaslHandshakeRequest{"PLAIN"}, 1).error_code == ErrorCode::none);
  const auto requests = [&] {
    return world.node().services(0).metrics.kafka_requests + world.node().services(1).metrics.kafka_requests;
  };
  const std::uint64_t before = requests();
  hang_disk(world.machine(), true);  // and with it the threads that compute
  client.send(SaslAuthenticateRequest{Bytes::copy(std::string_view("\0admin\0secret", 13))}, 1);
  REQUIRE(world.world().run_until([&] { return requests() > before; }, 30000));
  for (std::size_t i = 0; i < 2; ++i)
    world.world().on(world.machine().loop(i), [&] { world.node().services(i).sessions.end_all(); });
  CHECK(client.wait_closed(1000));
  hang_disk(world.machine(), false);
}

}  // namespace braid::test
