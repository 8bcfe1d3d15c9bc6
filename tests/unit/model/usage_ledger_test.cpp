// Braid, Apache-2.0.
//
// The accounts of tenants and users, and which limit applies to each.
#include <catch2/catch.hpp>

#include "model/usage/ledger.hpp"

using namespace braid::usage;

TEST_CASE("a limit is the account's own, else the default for its kind, else a tenant's share of the pool") {
  Ledger ledger;
  const OwnerRef ada = ledger.owner("red", "ada"), in_vhost = ledger.owner_in_vhost("/", nullptr);
  ledger.set_pool(Resource::sessions, 1001);
  CHECK(ada->tenant->limit(Resource::sessions) == kUnlimited);
  ledger.set_share(50);
  CHECK(ada->tenant->limit(Resource::sessions) == 500);
  CHECK(ada->user->limit(Resource::sessions) == kUnlimited);
  ledger.set_limits({{"", {{Resource::sessions, 700}}}}, {{"", {{Resource::sessions, 3}}}});
  CHECK(ada->tenant->limit(Resource::sessions) == 700);
  CHECK(ada->user->limit(Resource::sessions) == 3);
  CHECK(in_vhost->tenant->limit(Resource::sessions) == kUnlimited);
  ledger.set_limits({{"", {{Resource::sessions, 700}}}, {"red", {{Resource::sessions, 0}}}}, {});
  CHECK(ada->check(Resource::sessions)->text() == "the tenant 'red' has reached its limit max_sessions (0)");
  CHECK_FALSE(ada->check(Resource::sessions, 0));
}

TEST_CASE("a tenant may take its share of the disk space that it could have") {
  Ledger ledger;
  ledger.set_share(50);
  const OwnerRef red = ledger.owner("red", {});
  Charge charge(red, Resource::disk_bytes, 4000);
  CHECK_FALSE(red->check(Resource::disk_bytes));
  ledger.set_free_disk(6000);
  CHECK(red->tenant->limit(Resource::disk_bytes) == 5000);
  ledger.set_free_disk(3000);
  CHECK(red->check(Resource::disk_bytes));
}

TEST_CASE("a charge counts until it ends, and only users without any are forgotten") {
  Ledger ledger;
  Charge kept(ledger.owner_of("red/ada"), Resource::queues, 2);
  {
    Charge moved(ledger.owner("red", "bob"), Resource::queues, 5);
    moved = Charge(ledger.owner_of("", "$red.app/1"), Resource::queues, 1);
    CHECK(kept.owner()->tenant->used(Resource::queues) == 3);
  }
  for (int i = 0; i < 10'000; ++i) ledger.owner({}, "device" + std::to_string(i));
  CHECK(ledger.users("", SIZE_MAX).size() < 100);
  CHECK(ledger.owner("red", "ada")->user->used(Resource::queues) == 2);
  CHECK(kept.owner()->tenant->used(Resource::queues) == 2);
  CHECK_FALSE(ledger.owner_of("", "orders.v1"));
}
