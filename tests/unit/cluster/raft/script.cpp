// Braid, Apache-2.0.
//
// The commands of script.hpp.
#include "unit/cluster/raft/script.hpp"

#include <catch2/catch.hpp>
#include <sstream>

#include "unit/cluster/raft/group.hpp"

namespace braid::raft::testing {
namespace {

class Player {
 public:
  Player(std::string_view founders, Limits limits) : group_(5, founders, limits) {}

  std::string play_line(char who, std::string_view verb, const std::string& object) {
    seen_.clear();
    obey(host_named(who), verb, object);
    work_until_idle(host_named(who));
    return seen_;
  }

 private:
  Host& host_named(char letter) { return group_.host_of(named(letter)); }

  void obey(Host& host, std::string_view verb, const std::string& object) {
    Replica& replica = *host.replica;
    const ReplicaId other = named(object[0]);
    if (verb == "hears") return hear(host, object);
    if (verb == "settles") return settle_among(letter_of(host.id) + object);
    if (verb == "wins") return win_election(host, object);
    if (verb == "stalls") return stalled_.push_back(letter_of(host.id));
    if (verb == "syncs") return void(std::erase(stalled_, letter_of(host.id)));
    if (verb == "restarts") return host.restart(group_.limits);
    if (verb == "shows") return show(replica);
    if (verb == "campaigns") return replica.campaign();
    if (verb == "proposes") return note_refusal(replica.propose(replica.term(), Bytes::copy(object)));
    if (verb == "reads") return void(group_.request_read(host));
    if (verb == "compacts") return host.compact(0);
    if (verb == "fails") return replica.disk_refused();
    if (verb == "recovers") return replica.disk_recovered();
    if (verb == "adds") return note_refusal(replica.change_members(MemberChange::add_learner, other));
    if (verb == "promotes") return note_refusal(replica.change_members(MemberChange::promote, other));
    if (verb == "removes") return note_refusal(replica.change_members(MemberChange::remove, other));
    if (verb == "transfers") return note_refusal(replica.transfer_leadership(other));
    must(verb == "ticks", "a script uses known commands");
    for (int ticks = std::stoi(object); ticks > 0; --ticks) replica.tick(0);
  }

  void work_until_idle(Host& host) {
    const bool stalled = stalled_.find(letter_of(host.id)) != std::string::npos;
    do {
      const Output output = group_.end_turn(host);
      if (!output.messages.empty()) note(text_of(output.messages));
      if (!output.committed.empty()) note("applied " + text_of(output.committed.back().position));
      if (output.readable) note(filled("readable #", {output.readable->number}));
      if (output.term_began) note(filled("t# began", {output.term_began->value}));
      if (output.term_ended) note(filled("t# ended", {output.term_ended->value}));
    } while (!stalled && (host.sync_vote() || host.sync_write() || host.answer_load() || host.end_stream()));
  }

  void hear(Host& host, std::string_view senders) {
    for (auto& packet : std::exchange(group_.network, {})) {
      if (packet.message.to == host.id && senders.find(letter_of(packet.message.from)) != senders.npos)
        group_.deliver(packet);
      else
        group_.network.push_back(std::move(packet));
    }
    work_until_idle(host);
  }

  void settle_among(const std::string& letters) {
    do {
      seen_.clear();
      for (const char letter : letters) hear(host_named(letter), letters);
    } while (!seen_.empty());
    group_.network.clear();
  }

  void win_election(Host& host, const std::string& voters) {
    for (const char voter : voters) {
      host_named(voter).replica->campaign();
      work_until_idle(host_named(voter));
    }
    group_.network.clear();
    for (int round = 0; host.replica->role() != Role::leader; ++round) {
      must(round < 3, "who is said to win does");  // to learn the term, for pre-votes, for votes
      if (host.replica->role() != Role::candidate) host.replica->campaign();
      work_until_idle(host);
      for (const char voter : voters) hear(host_named(voter), std::string(1, letter_of(host.id)));
      std::erase_if(group_.network, [&](const Packet& packet) { return packet.message.to != host.id; });
      seen_.clear();
      hear(host, voters);
    }
  }

  void show(const Replica& replica) {
    note(text_of(replica.role()) + filled(" t#", {replica.term().value}));
    note("last " + text_of(replica.log().last()));
    note(filled("commit #", {replica.log().commit().value}));
    note(text_of(replica.log().members()));
  }
  void note(const std::string& text) { seen_.append(seen_.empty() ? "" : ", ").append(text); }
  void note_refusal(const auto& result) {
    if (!result) note("refused: " + text_of(result.error()));
  }

  Group group_;
  std::string stalled_;
  std::string seen_;
};

}  // namespace

void play(std::string_view founders, const char* script, Limits limits) {
  Player player(founders, limits);
  std::istringstream lines(script);
  std::string line;
  for (int number = 0; std::getline(lines, line); ++number) {
    const auto bar = line.find('|');
    std::string who, verb, object;
    std::istringstream(line.substr(0, bar)) >> who >> verb >> object;
    if (who.empty() || who == "#") continue;
    INFO("line " << number << " of the script:" << line);
    const std::string seen = player.play_line(who[0], verb, object);
    if (bar != line.npos) REQUIRE(seen == line.substr(std::min(bar + 2, line.size())));
  }
}

}  // namespace braid::raft::testing
