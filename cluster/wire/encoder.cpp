// Braid, Apache-2.0.
//
// Structs to FlatBuffers, one `pack` for each.
#include <cassert>

#include "cluster/wire/cluster_generated.h"
#include "cluster/wire/frames.hpp"
#include "cluster/wire/records.hpp"
#include "cluster/wire/shared_bodies.hpp"

namespace braid::cluster {
namespace {

using flatbuffers::Offset;
using wire::RaftKind;

wire::Replica flat(ReplicaId id) {
  return {id.incarnation, id.node.value};
}
wire::Position flat(raft::Position at) {
  return {at.term.value, at.index.value};
}
wire::Ticket flat(Ticket ticket) {
  return {ticket.node_start, ticket.number};
}
wire::Mark flat(Mark mark) {
  return {mark.start, mark.nonce, mark.writes};
}
wire::Sighting flat(Sighting seen) {
  return {flat(seen.replica), flat(seen.mark)};
}
wire::CommittedStart flat(CommittedStart it) {
  return {flat(it.replica), flat(it.mark), flat(it.previous)};
}
wire::LogRange flat(LogRange range) {
  return {range.partition.value, range.start.value, range.end.value};
}

/// Builders take structs by address; a temporary lives as long as the call that it is made for.
template <class T>
const T* address_of(const T& temporary) {
  return &temporary;
}

struct RaftFields {
  RaftKind kind{};
  raft::Ballot ballot{};
  std::optional<raft::Position> position{};
  RaftIndex index{}, synced{};
  std::uint64_t round = 0;
  std::optional<Ticket> ticket{};
};

struct FieldsOf {
  RaftFields operator()(const raft::VoteRequest& it) const { return {RaftKind::vote_request, it.ballot, it.last}; }
  RaftFields operator()(const raft::VoteGranted& it) const { return {RaftKind::vote_granted, it.ballot}; }
  RaftFields operator()(const raft::TimeoutNow&) const { return {RaftKind::timeout_now}; }
  RaftFields operator()(const raft::Append& it) const { return {RaftKind::append, {}, it.previous, it.commit}; }
  RaftFields operator()(const raft::AppendAccepted& it) const {
    return {.kind = RaftKind::append_accepted, .index = it.received, .synced = it.synced};
  }
  RaftFields operator()(const raft::AppendRejected& it) const {
    return {RaftKind::append_rejected, {}, it.hint, it.previous};
  }
  RaftFields operator()(const raft::Heartbeat& it) const { return {.kind = RaftKind::heartbeat, .index = it.commit}; }
  RaftFields operator()(const raft::HeartbeatReply&) const { return {RaftKind::heartbeat_reply}; }
  RaftFields operator()(const raft::ReadRequest& it) const {
    return {.kind = RaftKind::read_request, .ticket = it.ticket};
  }
  RaftFields operator()(const raft::ReadIndex& it) const {
    return {.kind = RaftKind::read_index, .index = it.index, .ticket = it.ticket};
  }
  RaftFields operator()(const raft::ConfirmLeader& it) const {
    return {.kind = RaftKind::confirm_leader, .round = it.round};
  }
  RaftFields operator()(const raft::LeaderConfirmed& it) const {
    return {.kind = RaftKind::leader_confirmed, .round = it.round};
  }
  RaftFields operator()(const raft::Snapshot&) const {
    assert(false && "a snapshot goes in pieces");
    return {};
  }
};

/// A builder fills its buffer from the end. This one lies in a block, with room for the seal in front of it.
class BlockAllocator final : public flatbuffers::Allocator {
 public:
  std::uint8_t* allocate(std::size_t size) override {
    outgrown_ = std::exchange(block_, BlockRef::make(seal_bytes + size));
    return block_->data() + seal_bytes;
  }
  void deallocate(std::uint8_t*, std::size_t) override { outgrown_ = {}; }
  const BlockRef& block() const { return block_; }

 private:
  BlockRef block_, outgrown_;
};

/// Rather more than it takes: a builder that has to grow copies all that it has.
std::size_t expected_bytes(const Frame& frame) {
  constexpr std::size_t around = 128;
  std::size_t bytes = 4 * around;
  SharedBodies shared;
  if (const auto* parcel = std::get_if<Parcel>(&frame.body))
    for (const ShardMessage& message : parcel->messages) {
      bytes += around;
      if (const auto* patch = std::get_if<Patch>(&message.body)) bytes += patch->batch.size();
      if (const CallBody* body = message.call_body()) bytes += body->bytes() + around * body->payloads.size();
      if (const auto* piece = std::get_if<CopyPiece>(&message.body)) {
        bytes += piece->bytes() + around * piece->batches.size();
        for (const CopyPiece& further : piece->further) bytes += around * further.batches.size();
      }
      for (const raft::Entry& entry : message.entries()) {
        bytes += around + entry.body.size();
        shared.add(entry);
      }
    }
  return bytes + shared.bytes();
}

class Packer {
 public:
  explicit Packer(std::size_t expected_bytes = 512) : out_(expected_bytes, &allocator_) {}

  template <class Root>
  Bytes sealed(const Root& root) {
    out_.Finish(pack(root));
    return seal_in_place(allocator_.block(), {out_.GetBufferPointer(), out_.GetSize()}).compact();
  }

 private:
  template <class T>
  auto structs(const std::vector<T>& all) {
    std::vector<decltype(flat(all.front()))> flats;
    for (const auto& one : all) flats.push_back(flat(one));
    return flats.empty() ? 0 : out_.CreateVectorOfStructs(flats);
  }
  template <class T>
  auto tables(const std::vector<T>& all) {
    std::vector<decltype(pack(all.front()))> offsets;
    for (const auto& one : all) offsets.push_back(pack(one));
    return out_.CreateVector(offsets);
  }

  Offset<flatbuffers::String> pack(const std::string& text) { return out_.CreateString(text); }
  Offset<flatbuffers::Vector<std::uint8_t>> pack(const Bytes& bytes) {
    return bytes.empty() ? 0 : out_.CreateVector(bytes.data(), bytes.size());
  }
  Offset<flatbuffers::Vector<std::uint8_t>> pack(const std::vector<Bytes>& chunks) {
    std::size_t size = 0;
    for (const Bytes& chunk : chunks) size += chunk.size();
    if (size == 0) return 0;
    std::uint8_t* at = nullptr;
    const auto whole = out_.CreateUninitializedVector(size, &at);
    for (const Bytes& chunk : chunks) at = std::copy_n(chunk.data(), chunk.size(), at);
    return whole;
  }
  Offset<wire::NodeTraits> pack(const Traits& it) {
    return wire::CreateNodeTraits(out_, it.is_broker, it.is_journal, it.is_meta, pack(it.rack), it.version);
  }
  Offset<wire::Card> pack(const NodeCard& it) {
    return wire::CreateCard(out_, address_of(flat(it.replica)), pack(it.address), address_of(flat(it.mark)),
                            pack(it.traits), structs(it.earlier));
  }
  Offset<wire::Charter> pack(const std::optional<Charter>& it) {
    return it ? wire::CreateCharter(out_, pack(it->cluster_id), it->nonce, it->shards, tables(it->founders)) : 0;
  }
  Offset<wire::Members> pack(const raft::Membership& it) {
    return wire::CreateMembers(out_, structs(it.voters), structs(it.learners));
  }
  Offset<wire::Entry> pack(const raft::Entry& it) {
    return wire::CreateEntry(out_, address_of(flat(it.position)), pack(it.body), it.members ? pack(*it.members) : 0,
                             shared_.add(it));
  }
  Offset<wire::RosterRow> pack(const RosterRow& it) {
    return wire::CreateRosterRow(out_, pack(it.card), static_cast<std::uint8_t>(it.standing),
                                 address_of(flat(it.proposed)));
  }
  Offset<wire::Proposal> pack(const Proposal& it) {
    const auto with = [&]<class Table>(Offset<Table> action) {
      return wire::CreateProposal(out_, address_of(flat(it.origin)), address_of(flat(it.ticket)),
                                  wire::ActionTraits<Table>::enum_value, action.Union());
    };
    if (const auto* command = std::get_if<Bytes>(&it.action)) return with(wire::CreateCommand(out_, pack(*command)));
    if (const auto* card = std::get_if<NodeCard>(&it.action)) return with(pack(*card));
    return with(wire::CreateRemoveNode(out_, std::get<RemoveNode>(it.action).node.value));
  }

  Offset<wire::Hello> pack(const Hello& it) {
    return wire::CreateHello(out_, static_cast<std::uint8_t>(it.channel), pack(it.card), pack(it.charter),
                             pack(it.cluster_id), tables(it.seeds), structs(it.sightings), it.data_link,
                             structs(it.starts));
  }
  Offset<wire::Refusal> pack(const Refusal& it) {
    return wire::CreateRefusal(out_, pack(it.sentence), static_cast<std::uint8_t>(it.standing));
  }
  Offset<wire::Pulse> pack(const Pulse& it) {
    return wire::CreatePulse(out_, pack(it.leader), it.in_force, it.wall_ms, it.reached, it.loops,
                             it.missing_data_links.empty() ? 0 : out_.CreateVector(it.missing_data_links));
  }
  Offset<wire::Raft> pack(const RaftFrame& frame) {
    const RaftFields it = std::visit(FieldsOf{}, frame.payload);
    const auto* append = std::get_if<raft::Append>(&frame.payload);
    return wire::CreateRaft(out_, it.kind, frame.term.value, static_cast<std::uint8_t>(it.ballot),
                            it.position ? address_of(flat(*it.position)) : nullptr, it.index.value, it.synced.value,
                            it.round, it.ticket ? address_of(flat(*it.ticket)) : nullptr,
                            append ? tables(append->entries) : 0);
  }
  Offset<wire::Forward> pack(const Forward& it) { return wire::CreateForward(out_, tables(it.proposals)); }
  Offset<wire::SnapshotPiece> pack(const SnapshotPiece& it) {
    return wire::CreateSnapshotPiece(out_, it.term.value, it.offset, it.is_last, pack(it.bytes));
  }
  Offset<wire::Here> pack(const Here&) { return wire::CreateHere(out_); }
  Offset<wire::CopyWanted> pack(const CopyWanted&) { return wire::CreateCopyWanted(out_); }
  Offset<wire::CopyOffer> pack(const CopyOffer& it) {
    return wire::CreateCopyOffer(out_, it.term.value, address_of(flat(it.as_of.last)), pack(it.as_of.members),
                                 structs(it.logs), it.joint);
  }
  Offset<wire::JointFetch> pack(const JointFetch& it) {
    return wire::CreateJointFetch(out_, it.offer, it.number, structs(it.logs));
  }
  Offset<wire::JointPiece> pack(const JointPiece& it) {
    return wire::CreateJointPiece(out_, it.offer, it.number, it.is_last, tables(it.entries));
  }
  Offset<wire::CopyFetch> pack(const CopyFetch& it) {
    return wire::CreateCopyFetch(out_, address_of(flat(it.wanted)), structs(it.further));
  }
  Offset<wire::PatchWanted> pack(const PatchWanted& it) {
    return wire::CreatePatchWanted(out_, address_of(flat(it.wanted)));
  }
  Offset<wire::Patch> pack(const Patch& it) {
    return wire::CreatePatch(out_, address_of(flat(it.wanted)), pack(it.batch));
  }
  Offset<wire::CopiedBatch> pack(const CopiedBatch& it) {
    return wire::CreateCopiedBatch(out_, it.base_offset.value, pack(it.bytes));
  }
  Offset<wire::CopyPiece> pack(const CopyPiece& it) {
    return wire::CreateCopyPiece(out_, address_of(flat(it.wanted)), it.log_start.value, it.lost_until.value,
                                 tables(it.batches), it.further.empty() ? 0 : tables(it.further));
  }
  Offset<wire::CopyEnded> pack(const CopyEnded&) { return wire::CreateCopyEnded(out_); }
  Offset<wire::LeaveWanted> pack(const LeaveWanted&) { return wire::CreateLeaveWanted(out_); }
  Offset<wire::LeaveGranted> pack(const LeaveGranted& it) {
    return wire::CreateLeaveGranted(out_, address_of(flat(it.as_of)));
  }
  auto payloads(const CallBody& body) {
    std::vector<Offset<wire::Payload>> offsets;
    for (const Bytes& payload : body.payloads) offsets.push_back(wire::CreatePayload(out_, pack(payload)));
    return offsets.empty() ? 0 : out_.CreateVector(offsets);
  }
  Offset<wire::Call> pack(const Call& it) {
    return wire::CreateCall(out_, it.kind, it.sender, it.id, it.attempt, it.epoch.value, it.sender_epoch.value,
                            it.partition.value, pack(it.body.fields), payloads(it.body), it.sender_shard.value);
  }
  Offset<wire::CallReply> pack(const CallReply& it) {
    return wire::CreateCallReply(out_, it.sender, it.id, static_cast<std::uint8_t>(it.error), pack(it.body.fields),
                                 payloads(it.body));
  }
  Offset<wire::ShardMessage> pack(const ShardMessage& it) {
    const auto with = [&]<class Table>(Offset<Table> body) {
      return wire::CreateShardMessage(out_, it.shard.value, it.from, it.to, wire::ShardBodyTraits<Table>::enum_value,
                                      body.Union());
    };
    return std::visit([&](const auto& body) { return with(pack(body)); }, it.body);
  }
  Offset<wire::SharedBody> pack(const raft::SharedBody* it) {
    return wire::CreateSharedBody(out_, it->number, pack(it->bytes));
  }
  Offset<wire::Parcel> pack(const Parcel& it) {
    const auto messages = tables(it.messages);
    return wire::CreateParcel(out_, it.generation, messages, shared_.all().empty() ? 0 : tables(shared_.all()));
  }
  Offset<wire::MemberNote> pack(const MemberNote& it) {
    return wire::CreateMemberNote(out_, it.kind, it.is_bulk, pack(it.fields));
  }
  Offset<wire::Frame> pack(const Frame& it) {
    const auto with = [&]<class Table>(Offset<Table> body) {
      return wire::CreateFrame(out_, it.writes, wire::BodyTraits<Table>::enum_value, body.Union());
    };
    return std::visit([&](const auto& body) { return with(pack(body)); }, it.body);
  }

  Offset<wire::Base> pack(const Base& it) {
    return wire::CreateBase(out_, address_of(flat(it.snapshot.last)), pack(it.snapshot.members), tables(it.roster.rows),
                            pack(it.image));
  }
  Offset<wire::LogRecord> pack(const LogRecord& it) {
    return wire::CreateLogRecord(out_, it.number, tables(it.entries));
  }
  Offset<wire::VoteRecord> pack(const VoteRecord& it) {
    const Identity& own = it.identity;
    return wire::CreateVoteRecord(out_, address_of(flat(own.replica)), pack(own.address), pack(own.charter),
                                  structs(own.starts), it.vote.term.value,
                                  it.vote.candidate ? address_of(flat(*it.vote.candidate)) : nullptr, it.log_record,
                                  structs(it.sightings), it.version);
  }

  BlockAllocator allocator_;
  flatbuffers::FlatBufferBuilder out_;
  SharedBodies shared_;  ///< of the entries so far
};

}  // namespace

Bytes encode_frame(const Frame& frame) {
  return Packer(expected_bytes(frame)).sealed(frame);
}
Bytes encode_proposal(const Proposal& proposal) {
  return Packer().sealed(proposal);
}
Bytes encode_base(const Base& base) {
  return Packer().sealed(base);
}
Bytes encode_log_record(const LogRecord& record) {
  return Packer().sealed(record);
}
Bytes encode_vote_record(const VoteRecord& record) {
  return Packer().sealed(record);
}

}  // namespace braid::cluster
