// Braid, Apache-2.0.
//
// How the tests of Raft write things down: replicas are letters, and 3.7 is the entry of term 3 at index 7.
#pragma once

#include <string>

#include "cluster/raft/errors.hpp"
#include "cluster/raft/messages.hpp"

namespace braid::raft::testing {

constexpr ReplicaId named(char letter) {
  return {NodeId{letter - 'a'}, 1};
}
constexpr Position at(std::uint64_t term, std::uint64_t index) {
  return {Term{term}, RaftIndex{index}};
}
inline char letter_of(ReplicaId id) {
  return static_cast<char>('a' + id.node.value);
}

inline Membership voters_named(std::string_view letters) {
  Membership members;
  for (const char letter : letters) members.voters.push_back(named(letter));
  return members;
}

/// The pattern with a number in place of each #.
inline std::string filled(std::string_view pattern, std::initializer_list<std::uint64_t> numbers) {
  std::string text;
  const auto* number = numbers.begin();
  for (const char c : pattern) text += c == '#' ? std::to_string(*number++) : std::string(1, c);
  return text;
}

inline std::string text_of(Position position) {
  return filled("#.#", {position.term.value, position.index.value});
}
inline std::string text_of(Role role) {
  return std::array{"follower", "pre-candidate", "candidate", "leader"}.at(static_cast<std::size_t>(role));
}
inline std::string text_of(Ballot ballot) {
  return std::array{"pre-vote", "vote", "transfer-vote"}.at(static_cast<std::size_t>(ballot));
}
inline std::string text_of(Refusal refusal) {
  constexpr std::array names{"not leader",     "handing over",   "tail full",
                             "change pending", "learner behind", "wrong replica"};
  return names.at(static_cast<std::size_t>(refusal));
}

/// Voters, then each learner behind a plus.
inline std::string text_of(const Membership& members) {
  std::string text;
  for (const auto id : members.voters) text += letter_of(id);
  for (const auto id : members.learners) text += {'+', letter_of(id)};
  return text;
}

struct PayloadText {
  using Text = std::string;
  Text operator()(const VoteRequest& m) const { return text_of(m.ballot) + "? " + text_of(m.last); }
  Text operator()(const VoteGranted& m) const { return text_of(m.ballot) + "!"; }
  Text operator()(const TimeoutNow&) const { return "timeout-now"; }
  Text operator()(const Append& m) const {
    Text text = m.entries.empty() ? "probe " + text_of(m.previous) : "append";
    for (const auto& entry : m.entries) text += " " + text_of(entry.position);
    return text;
  }
  Text operator()(const AppendAccepted& m) const {
    return filled(m.synced == m.received ? "synced #" : "synced # of #", {m.synced.value, m.received.value});
  }
  Text operator()(const AppendRejected& m) const {
    return filled("rejected # try ", {m.previous.value}) + text_of(m.hint);
  }
  Text operator()(const Snapshot& m) const { return "snapshot " + text_of(m.last); }
  Text operator()(const Heartbeat& m) const { return filled("heartbeat #", {m.commit.value}); }
  Text operator()(const HeartbeatReply&) const { return "here"; }
  Text operator()(const ReadRequest& m) const { return filled("read #?", {m.ticket.number}); }
  Text operator()(const ReadIndex& m) const { return filled("read # at #", {m.ticket.number, m.index.value}); }
  Text operator()(const ConfirmLeader& m) const { return filled("round #?", {m.round}); }
  Text operator()(const LeaderConfirmed& m) const { return filled("round #!", {m.round}); }
};

/// "bc: t2 heartbeat 5, d: t2 probe 2.5": receivers, the sender's term, what it says.
inline std::string text_of(const std::vector<Message>& messages) {
  const auto said = [&](std::size_t i) {
    return filled(": t# ", {messages[i].term.value}) + std::visit(PayloadText{}, messages[i].payload);
  };
  std::string text;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    text += letter_of(messages[i].to);
    if (i + 1 == messages.size())
      text += said(i);
    else if (said(i) != said(i + 1))
      text += said(i) + ", ";
  }
  return text;
}

}  // namespace braid::raft::testing
