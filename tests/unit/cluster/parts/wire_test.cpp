// Braid, Apache-2.0.
//
// One of each frame and record, with every field set. They are also the corpus of cluster_wire_fuzz, which so pins the
// format; test_cluster "[.corpus]" writes it.
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "cluster/rpc/overtaking.hpp"
#include "cluster/shards/records.hpp"
#include "cluster/storage/vote_file.hpp"
#include "cluster/wire/frames.hpp"
#include "support/source_tree.hpp"

namespace braid::cluster {
namespace {

std::map<std::string, Bytes> wire_samples() {
  const ReplicaId one{NodeId{1}, 11}, two{NodeId{2}, 22};
  const NodeCard card{one, "n1:7000", {3, 4, 5}, {true, false, true, "rack", 3}};
  const Charter charter{"ours", 6, 256, {card}};
  const raft::Position at{Term{7}, RaftIndex{8}};
  const raft::Membership members{{one}, {two}};
  const Bytes body = Bytes::literal("body");
  const std::vector<raft::Entry> entries{{at, body}, {at, {}, std::make_shared<raft::Membership>(members)}};
  const RaftIndex index{9};
  const Ticket ticket{12, 13};

  std::vector<FrameBody> bodies{
      Hello{Channel::bulk, card, charter, "ours", {"a:1", "b:2"}, {{two, card.mark}}}, Refusal{"no", Standing::removed},
      Pulse{"n2:7000"}, SnapshotPiece{at.term, 14, true, body},
      Forward{{{one, ticket, body}, {one, ticket, card}, {one, ticket, RemoveNode{two.node}}}}};
  const std::vector<raft::Payload> payloads{raft::VoteRequest{raft::Ballot::transfer, at},
                                            raft::VoteGranted{raft::Ballot::election},
                                            raft::TimeoutNow{},
                                            raft::Append{at, index, entries},
                                            raft::AppendAccepted{index, at.index},
                                            raft::AppendRejected{index, at},
                                            raft::Heartbeat{index},
                                            raft::HeartbeatReply{},
                                            raft::ReadRequest{ticket},
                                            raft::ReadIndex{ticket, index},
                                            raft::ConfirmLeader{15},
                                            raft::LeaderConfirmed{16}};
  for (const auto& payload : payloads) bodies.push_back(RaftFrame{at.term, payload});
  const LogRange range{PartitionId{20}, Offset{21}, Offset{22}};
  Parcel parcel{23, {}};
  for (const ShardMessage::Body& each :
       std::vector<ShardMessage::Body>{RaftFrame{at.term, raft::Append{at, index, entries}}, Here{}, CopyWanted{},
                                       CopyOffer{at.term, {at, members}, {range}}, CopyFetch{range},
                                       CopyPiece{range, Offset{24}, Offset{25}, {{Offset{26}, body}}}, CopyEnded{}})
    parcel.messages.push_back({ShardId{27}, 28, 29, each});
  bodies.push_back(parcel);
  bodies.push_back(Parcel{44, {{ShardId{45}, 46, 0, LeaveWanted{}}, {ShardId{45}, 47, 46, LeaveGranted{at}}}});
  const Call call{48, 49, 50, 51, LeaderEpoch{52}, LeaderEpoch{53}, range.partition, {body, {body, Bytes()}}};
  const CallReply reply{54, 55, Errc::damaged, {body, {body, body}}};
  bodies.push_back(Parcel{44, {{ShardId{45}, 0, 0, call}, {ShardId{45}, 0, 0, reply}}});
  const auto shared = std::make_shared<raft::SharedBody>(raft::SharedBody{body, 56});
  const RaftFrame sharing{at.term, raft::Append{at, index, {{at, body, nullptr, shared}}}};
  bodies.push_back(Parcel{44, {{ShardId{45}, 46, 47, sharing}, {ShardId{57}, 58, 59, sharing}}});
  bodies.push_back(Parcel{44,
                          {{ShardId{45}, 46, 47, CopyOffer{at.term, {at, members}, {range}, 60}},
                           {ShardId{45}, 46, 47, JointFetch{60, 61, {range}}},
                           {ShardId{45}, 46, 47, JointPiece{60, 61, true, {{{}, body, nullptr, shared}}}}}});
  bodies.push_back(Parcel{44, {{ShardId{45}, 46, 47, PatchWanted{range}}, {ShardId{45}, 46, 47, Patch{range, body}}}});
  const CopyPiece further{range, Offset{62}, Offset{63}, {{Offset{64}, body}}};
  bodies.push_back(Parcel{44,
                          {{ShardId{45}, 46, 47, CopyFetch{range, {range}}},
                           {ShardId{45}, 46, 47, CopyPiece{range, Offset{24}, Offset{25}, {}, {further}}}}});
  bodies.push_back(MemberNote{65, true, body});

  std::map<std::string, Bytes> samples{
      {"proposal", encode_proposal({one, ticket, body})},
      {"base", encode_base({{at, members}, {{{card, Standing::replaced, ticket}}}, body})},
      {"change",
       seal(encode_change(
                ShardBatch{{{range.partition, range.start}, {PartitionId{30}, range.end}}, body, 31, Timestamp{32}})
                .span())},
      {"mark", seal(encode_mark({33, 34, 35, {at.term, two}, members, true, at}).span())},
      {"log", encode_log_record({17, entries})},
      {"votes",
       encode_vote_record({{one, card.address, charter, {card.mark}}, {at.term, two}, 18, {{two, card.mark}}})}};
  for (std::size_t i = 0; i < bodies.size(); ++i) samples["frame-" + std::to_string(i)] = encode_frame({19, bodies[i]});
  return samples;
}

Bytes recoded(const std::string& name, const Bytes& sealed) {
  if (name == "proposal") return encode_proposal(decode_proposal(sealed).value());
  if (name == "base") return encode_base(decode_base(sealed).value());
  if (name == "change") return seal(encode_change(decode_change(*unseal(sealed)).value()).span());
  if (name == "mark") return seal(encode_mark(decode_mark(*unseal(sealed)).value()).span());
  if (name == "log") return encode_log_record(decode_log_record(sealed).value());
  if (name == "votes") return encode_vote_record(decode_vote_record(sealed).value());
  return encode_frame(decode_frame(sealed).value());
}

std::filesystem::path wire_corpus() {
  return source_tree() / "tests/fuzz/corpus/cluster_wire_fuzz";
}

}  // namespace

TEST_CASE("frames and records are read as they were written, by this version and by the first", "[nodes]") {
  for (const auto& [name, sealed] : wire_samples()) {
    CAPTURE(name);
    CHECK(recoded(name, Bytes::copy("x" + sealed.str()).slice(1)).view() == sealed.view());
    std::ifstream file(wire_corpus() / name, std::ios::binary);
    const std::vector<std::uint8_t> stored(std::istreambuf_iterator<char>(file), {});
    CHECK(recoded(name, seal(stored)).view() == sealed.view());
  }
}

TEST_CASE("a call names the shard of its sender", "[nodes]") {
  Call call{};
  call.sender_shard = ShardId{54};
  const Frame frame = decode_frame(encode_frame({1, Parcel{2, {{ShardId{3}, 0, 0, call}}}})).value();
  const Call& read = std::get<Call>(std::get<Parcel>(frame.body).messages.at(0).body);
  CHECK(read.sender_shard == ShardId{54});
}

TEST_CASE("a pulse says how many nodes its sender reaches, and which data links it lacks", "[nodes]") {
  const Pulse pulse{.reached = 3, .loops = 4, .missing_data_links = {0, 255}};
  CHECK(std::get<Pulse>(decode_frame(encode_frame({1, pulse})).value().body) == pulse);
  CHECK_FALSE(decode_frame(encode_frame({1, Pulse{.loops = max_data_links + 1}})));
  CHECK_FALSE(decode_frame(encode_frame({1, Hello{.channel = Channel::data, .data_link = max_data_links}})));
}

TEST_CASE("however many messages of shards overtake, each parcel of them fits a control frame", "[nodes]") {
  const raft::Position last{Term{INT64_MAX}, RaftIndex{INT64_MAX}};
  const RaftFrame longest{last.term, raft::VoteRequest{raft::Ballot::transfer, last}};
  Parcel parcel{UINT64_MAX, std::vector(1000, ShardMessage{ShardId(255), UINT64_MAX, UINT64_MAX, longest})};
  parcel.messages[500].body = CopyWanted{};
  std::size_t taken = 0;
  for (const Parcel& ahead : take_overtaking(parcel)) {
    CHECK(ahead.generation == parcel.generation);
    CHECK(encode_frame({UINT64_MAX, ahead}).size() <= max_control_frame_bytes);
    taken += ahead.messages.size();
  }
  CHECK(taken == 999);
  CHECK(parcel.messages.size() == 1);
}

TEST_CASE("the largest hello and the largest votes fit their places", "[nodes]") {
  const std::string name(max_name_bytes, 'n');
  const NodeCard card{{}, name, {}};
  const Charter charter{name, 1, 1, std::vector(max_seeds, card)};
  const Bytes hello = encode_frame({1, Hello{Channel::bulk, card, charter, name, std::vector(max_seeds, name),
                                             std::vector<Sighting>(max_sightings + Roster::max_rows)}});
  CHECK(hello.size() <= max_control_frame_bytes);
  CHECK(decode_frame(hello));
  const Bytes votes = encode_vote_record({{{}, name, charter, std::vector<Mark>(max_remembered_starts)},
                                          {Term{1}, ReplicaId{}},
                                          1,
                                          std::vector<Sighting>(max_sightings)});
  CHECK(votes.size() <= VoteFile::copy_bytes);
  CHECK(decode_vote_record(votes));
}

TEST_CASE("the corpus of cluster_wire_fuzz", "[.corpus]") {
  std::filesystem::create_directories(wire_corpus());
  for (const auto& [name, sealed] : wire_samples())
    CHECK((std::ofstream(wire_corpus() / name, std::ios::binary) << unseal(sealed)->view()).good());
}

}  // namespace braid::cluster
