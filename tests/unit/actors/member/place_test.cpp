// Braid, Apache-2.0.
//
// Which of the seeds a node is, on machines that the tests of real processes do not have.
#include "actors/member/place.hpp"

#include <catch2/catch.hpp>

#include "actors/member/join_token.hpp"
#include "config/address.hpp"

namespace braid::member {
namespace {

struct SecondMachine : ThisMachine {
  std::string host_name() const override { return name; }
  std::vector<std::string> resolve(const std::string& host) const override {
    if (is_ip_address(host)) return {host};
    return dns.contains(host) ? std::vector{dns.at(host)} : std::vector<std::string>{};
  }
  std::string address_towards(const std::string& ip) const override {
    return is_loopback(ip) ? "127.0.0.1" : "10.0.0.2";
  }

  std::string found(std::string seeds, const std::string& known = "") {
    settings.cluster.seeds = std::move(seeds);
    const auto place = find_place(settings, known, *this);
    return place ? place->address + " on " + place->bind : place.error();
  }

  std::string name = "braid-4";
  std::map<std::string, std::string> dns{{"a", "10.0.0.1"}, {"b", "10.0.0.2"}, {"debian", "127.0.1.1"}};
  Settings settings;
};

}  // namespace

TEST_CASE_METHOD(SecondMachine, "a node finds itself among the seeds, or says that it cannot") {
  CHECK(found("a:7400,b:7400,gone:7400") == "b:7400 on 0.0.0.0");
  CHECK(found("10.0.0.1:7400, 10.0.0.2:7400") == "10.0.0.2:7400 on 10.0.0.2");
  CHECK(found("a:7400,debian:7400") == "debian:7400 on 0.0.0.0");
  CHECK(found("a:7400,braid-4.late:7400") == "braid-4.late:7400 on 0.0.0.0");
  CHECK(found("a:7400,b:7401") == "10.0.0.2:7400 on 10.0.0.2");
  CHECK(found("a:7400,gone:7400", "b:7400") == "b:7400 on 0.0.0.0");
  CHECK(found("a:7400,b:7400", "10.0.0.2:7400") == "10.0.0.2:7400 on 10.0.0.2");
  CHECK(found("a:7400,b:7400", "10.0.0.1:7400") == "b:7400 on 0.0.0.0");  // a copy, which the start refuses
  CHECK_THAT(found("a:7400,gone:7400"), Catch::Contains("gone has no address"));
  CHECK_THAT(found("127.0.0.1:7400,127.0.0.2:7400"), Catch::Contains("set cluster.advertised"));
  settings.cluster.bind = "10.0.0.2";
  CHECK(found("a:7400,b:7400", "10.0.0.2:7400") == "10.0.0.2:7400 on 10.0.0.2");
  settings.cluster.bind = "127.0.0.2";
  CHECK(found("127.0.0.1:7400,127.0.0.2:7400") == "127.0.0.2:7400 on 127.0.0.2");
}

TEST_CASE_METHOD(SecondMachine, "a node whose name says nothing of its network listens on the seeds' kind of address") {
  dns["six"] = "fd00::1";
  dns["self"] = "::1";
  CHECK(found("debian:7400,six:7400") == "debian:7400 on ::");
  CHECK(found("braid-4.late:7400,six:7400") == "braid-4.late:7400 on ::");
  CHECK(found("a:7400,self:7400") == "self:7400 on ::");
  CHECK(found("six:7400,b:7400") == "b:7400 on 0.0.0.0");
}

TEST_CASE_METHOD(SecondMachine, "a node that grows is as far in reach as its clients' ports") {
  CHECK(found("") == "127.0.0.1:7400 on 127.0.0.1");
  settings.mqtt.bind = "0.0.0.0";
  CHECK(found("") == "braid-4:7400 on 0.0.0.0");
}

TEST_CASE_METHOD(SecondMachine, "the seeds of a headless service are the first pods of the set") {
  settings.cluster.service = "nodes.prod.svc";
  CHECK(found("") == "braid-4.nodes.prod.svc:7400 on 0.0.0.0");
  CHECK(find_place(settings, "", *this)->seeds == std::vector<std::string>{"braid-0.nodes.prod.svc:7400",
                                                                           "braid-1.nodes.prod.svc:7400",
                                                                           "braid-2.nodes.prod.svc:7400"});
  name = "braid-7d9f-xk2";
  CHECK_THAT(found(""), Catch::Contains("StatefulSet"));
}

TEST_CASE_METHOD(SecondMachine, "a node with a join token never forms a cluster, and no part of a token is one") {
  const std::string token = JoinToken{"ours", {"a:7400", "10.0.0.2:7400"}, "id", "secret"}.text();
  settings.cluster.join_token = token;
  CHECK(find_place(settings, "", *this)->seeds == std::vector<std::string>{"a:7400"});
  settings.cluster.join_token = JoinToken{"ours", {"b:7400"}, "id", "secret"}.text();
  CHECK_THAT(found("b:7400"), Catch::Contains("itself"));
  for (std::size_t size = 0; size < token.size(); ++size) CHECK(!JoinToken::parse(token.substr(0, size)));
}

TEST_CASE_METHOD(SecondMachine, "a node with seeds and a join token also asks the nodes that the token names") {
  settings.cluster.seeds = "a:7400,b:7400";
  settings.cluster.join_token = JoinToken{"ours", {"restored:7400", "a:7400", "b:7400"}, "id", "secret"}.text();
  CHECK(find_place(settings, "", *this)->seeds == std::vector<std::string>{"a:7400", "restored:7400"});

  std::vector<std::string> many;
  while (many.size() < cluster::max_seeds) many.push_back("a:" + std::to_string(8000 + many.size()));
  settings.cluster.join_token = JoinToken{"ours", many, "id", "secret"}.text();
  const auto place = find_place(settings, "", *this);
  CHECK(place->seeds.size() <= cluster::max_seeds);
  CHECK(place->seeds.at(1) == many.front());
}

}  // namespace braid::member
