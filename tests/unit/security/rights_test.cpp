// Braid, Apache-2.0.
#include "security/rights.hpp"

#include <catch2/catch.hpp>

#include "codecs/mqtt/topic.hpp"
#include "security/stored_accounts.hpp"
#include "security/text.hpp"

namespace braid::security {
namespace {

Result<SubjectRule, std::string> rule_of(std::string_view text, Json::Object object = {}) {
  for (const char* field : {"effect", "subject", "verb", "resource"}) object.emplace_back(field, take_until(text, ' '));
  return read_rule(object);
}

Rights rights_under(std::initializer_list<std::string_view> rules, Principal who = {"ada"}) {
  Accounts accounts;
  for (const auto text : rules) REQUIRE(accounts.add_rule(rule_of(text)->subject, rule_of(text)->rule));
  return Rights(std::move(who), *AddressRange::parse("10.1.2.3"), accounts);
}

/// All of up to `depth` levels.
std::vector<std::string> paths_of(std::initializer_list<const char*> levels, int depth) {
  std::vector<std::string> all(levels.begin(), levels.end());
  if (depth > 1)
    for (const std::string& rest : paths_of(levels, depth - 1))
      for (const char* level : levels) all.push_back(level + ('/' + rest));
  std::erase_if(all, [](const std::string& each) { return !mqtt::valid_topic_filter(each); });
  return all;
}

}  // namespace

TEST_CASE("how two filters overlap agrees with the names that they match") {
  const auto filters = paths_of({"a", "$b", "+", "#"}, 3), names = paths_of({"a", "$b", "c"}, 4);
  for (const std::string& ours : filters)
    for (const std::string& asked : filters) {
      bool any = false, all = true;
      for (const std::string& name : names)
        if (mqtt::matches(asked, name)) mqtt::matches(ours, name) ? any = true : all = false;
      INFO(ours << " and " << asked);
      const Overlap found = filter_overlap(ours, asked);
      CHECK((found != Overlap::none) == any);
      if (ours != "+/#" || asked != "#") CHECK((found == Overlap::all) == all);
    }
}

TEST_CASE("deny wins over users, roles and administrators, but nobody is locked out of the rules") {
  const Rights rights =
      rights_under({"allow user:ada all topic:pay", "deny role:staff read topic:p*", "deny * all cluster"},
                   {"ada", {}, {"staff", "administrator"}});
  CHECK(rights.decide(Verb::read, {Kind::topic, "pay"}).why() == "deny role:staff read topic:p*");
  CHECK(rights.decide(Verb::describe, {Kind::topic, "pay"}));
  CHECK(rights.decide_all_topics(Verb::read).is_forbidden());
  CHECK(rights.decide(Verb::alter, kCluster));
  CHECK_FALSE(
      rights_under({"allow * all cluster"}, {"ada", "dev", {"administrator"}}).decide(Verb::describe, kCluster));
  CHECK_FALSE(Rights().decide(Verb::describe, {Kind::topic, "any"}));
}

TEST_CASE("a decision outlives a change that is about others") {
  Accounts accounts;
  const auto denied = rule_of("deny user:ada write mqtt:#"), other = rule_of("allow user:bob write mqtt:#");
  REQUIRE(accounts.add_rule(denied->subject, denied->rule));
  Rights rights({"ada"}, {}, accounts);
  const Decision kept = rights.decide(Verb::write, {Kind::mqtt, "a"});
  REQUIRE(accounts.add_rule(other->subject, other->rule));
  REQUIRE_FALSE(rights.refresh(accounts));
  const bool points_to_what_is_held =
      kept.subject.data() == rights.decide(Verb::write, {Kind::mqtt, "a"}).subject.data();
  REQUIRE(points_to_what_is_held);
  CHECK(kept.why() == "deny user:ada write mqtt:#");
}

TEST_CASE("rules of MQTT narrow what a topic's rule allows, and stand in for it only to read") {
  const Rights both = rights_under({"allow * write topic:*", "allow * all mqtt:t/%u"}),
               names = rights_under({"allow * all mqtt:#"});
  CHECK(both.decide_kept(Verb::write, "t/ada", "t"));
  CHECK_FALSE(both.decide_kept(Verb::write, "t/bob", "t"));
  CHECK(both.decide_kept(Verb::write, "u/bob", "u"));
  CHECK_FALSE(names.decide_kept(Verb::write, "t/ada", "t"));
  CHECK(names.decide_kept(Verb::read, "t/ada", "t"));
}

TEST_CASE("who may write only some names of a topic has no way on which it could choose any") {
  const Rights some = rights_under({"allow * write topic:*", "allow * write mqtt:%u/out"}),
               all = rights_under({"allow * write topic:*", "allow * write mqtt:#"});
  CHECK_FALSE(some.decide(Verb::write, {Kind::topic, "ada"}));
  CHECK(some.decide(Verb::write, {Kind::topic, "user"}));
  CHECK_FALSE(some.decide_all_topics(Verb::write));
  CHECK(all.decide(Verb::write, {Kind::topic, "ada"}));
  CHECK(all.decide_all_topics(Verb::write));
}

TEST_CASE("what cannot be found out is denied") {
  const std::string hard = std::string(40, 'a') + '!';
  CHECK_FALSE(rights_under({"allow * all topic:~^(a+)+$"}).decide(Verb::read, {Kind::topic, hard}));
  CHECK_FALSE(
      rights_under({"allow * all topic:*", "deny * all topic:~^(a+)+$"}).decide(Verb::read, {Kind::topic, hard}));
  CHECK_FALSE(
      rights_under({"allow * all mqtt:#", "deny * all mqtt:%u/x"}, {"a/b"}).decide(Verb::read, {Kind::mqtt, "a/b/x"}));
}

TEST_CASE("a rule that could never apply is refused, and one that cannot be read stops the start") {
  for (const char* text :
       {"deny ada read topic:a", "deny * reed topic:a", "deny * read topic:a*b", "deny * read topic",
        "deny * delete queue:a", "deny * read mqtt:a/#/b", "deny * read queue:~(", "deny * read routing_key:a"})
    CHECK_FALSE(rule_of(text));
  for (const char* field : {"form", "from", "vhost"})
    CHECK_FALSE(rule_of("allow * read topic:a", {{field, "10.0.0.0/33"}}));
  Accounts accounts;
  CHECK_FALSE(restore(accounts, "rule:x", "{"));
  CHECK_FALSE(restore(accounts, "user:x", R"({"serial": "s", "scram_sha_256": "1:a$b:c"})"));
}

TEST_CASE("an address of IPv4 is the same behind a listener of IPv6") {
  const AddressRange range = *AddressRange::parse("10.1.2.3/12");
  CHECK(range.text() == "10.0.0.0/12");
  CHECK(range.contains(*AddressRange::parse("::ffff:10.15.0.1")));
  CHECK_FALSE(range.contains(*AddressRange::parse("10.16.0.1")));
  CHECK(AddressRange::parse("fd00::1:2")->machine().text() == "fd00::/64");
}

TEST_CASE("history needs the topic or a right of its own, and a deny of reading covers it") {
  const auto replays = [](std::initializer_list<std::string_view> acls) {
    return rights_under(acls).decide_kept(Verb::replay, "chat/ada/1", "chat").allowed;
  };
  CHECK(replays({"allow * read topic:chat", "allow * read mqtt:chat/bob/#"}));
  CHECK(replays({"allow * replay mqtt:chat/%u/#"}));
  CHECK(!replays({"allow * read mqtt:chat/#"}));
  CHECK(!replays({"allow * all mqtt:#"}));
  CHECK(!replays({"allow * replay mqtt:chat/#", "deny * read mqtt:chat/ada/#"}));
  CHECK(!replays({"allow * replay mqtt:chat/#", "deny * read topic:chat"}));
  CHECK(rights_under({"allow * replay mqtt:chat/#"}).decide_kept(Verb::read, "chat/ada/1", "chat"));
  CHECK(!rule_of("allow * replay topic:chat"));
}

TEST_CASE("no pattern allows the inventory of apply, and a deny of a topic covers its dead letters") {
  const Rights rights = rights_under({"allow * all topic:*", "allow * all mqtt:#", "deny * read topic:pay"});
  for (const char* inventory : {"_braid_apply", "red._braid_apply"}) {
    CHECK(!rights.decide(Verb::write, {Kind::topic, inventory}));
    CHECK(!rights.decide_kept(Verb::read, inventory, inventory));
  }
  CHECK(rights.decide(Verb::write, {Kind::topic, "my_braid_apply"}));
  CHECK(rights_under({"allow * all topic:_braid_apply"}).decide(Verb::write, {Kind::topic, "_braid_apply"}));
  CHECK(!rights.decide(Verb::read, {Kind::topic, "pay-dlq"}));
  CHECK(rights.decide(Verb::read, {Kind::topic, "orders-dlq"}));
}

}  // namespace braid::security
