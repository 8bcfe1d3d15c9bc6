// Braid, Apache-2.0.
//
// FlatBuffers to structs. The verifier proves that nothing points outside the buffer, and no more: absent fields,
// counts, enums and alignment are checked here, and so is that a thousand references to one string don't make a
// thousand strings. As in ByteReader a failure sticks, and is asked for once at the end.
#include "cluster/wire/cluster_generated.h"
#include "cluster/wire/frames.hpp"
#include "cluster/wire/records.hpp"

namespace braid::cluster {
namespace {

constexpr std::size_t max_sentence_bytes = 2000;
/// A batch is for 256 shards at most, and a parcel may have an entry once more.
constexpr std::uint32_t max_sharers = 1024;

class Unpacker {
 public:
  template <class Root, class Value>
  static std::optional<Value> from(const Bytes& sealed) {
    auto content = unseal(sealed);
    if (!content || content->size() >= FLATBUFFERS_MAX_BUFFER_SIZE) return std::nullopt;
    // Integers are read where they lie; and what is kept should not pin a whole receive block.
    Unpacker in(is_aligned(content->data()) ? content->compact() : Bytes::copy(content->view()));
    const auto most_tables = static_cast<flatbuffers::uoffset_t>(content->size() / 4);
    flatbuffers::Verifier verifier(in.buffer_.data(), in.buffer_.size(), 8, most_tables);
    if (!verifier.VerifyBuffer<Root>(nullptr)) return std::nullopt;
    Value value = in.unpack(*flatbuffers::GetRoot<Root>(in.buffer_.data()));
    if (in.failed_) return std::nullopt;
    return value;
  }

 private:
  explicit Unpacker(Bytes buffer) : buffer_(std::move(buffer)), unspent_bytes_(buffer_.size()) {}

  static bool is_aligned(const void* at, std::size_t to = 8) { return reinterpret_cast<std::uintptr_t>(at) % to == 0; }
  bool require(bool holds) {
    failed_ |= !holds;
    return !failed_;
  }
  bool spend(std::size_t bytes) {
    if (require(bytes <= unspent_bytes_)) unspent_bytes_ -= bytes;
    return !failed_;
  }

  template <class T>
  auto needed(const T* field) {
    return require(field && is_aligned(field, alignof(T))) ? unpack(*field) : decltype(unpack(*field)){};
  }
  template <class T>
  auto maybe(const T* field) {
    return field ? std::optional(needed(field)) : std::nullopt;
  }
  template <class T>
  auto list(const flatbuffers::Vector<T>* field, std::size_t most) {
    std::vector<decltype(needed(field->Get(0)))> all;
    if (field && require(field->size() <= most) && spend(field->size() * sizeof(std::remove_pointer_t<T>)))
      for (flatbuffers::uoffset_t i = 0; i < field->size() && !failed_; ++i) all.push_back(needed(field->Get(i)));
    return all;
  }
  template <class Enum>
  Enum up_to(Enum last, std::uint8_t value) {
    return require(value <= static_cast<std::uint8_t>(last)) ? static_cast<Enum>(value) : last;
  }
  Bytes bytes(const flatbuffers::Vector<std::uint8_t>* field, std::size_t most = max_bulk_frame_bytes) {
    if (!field || !require(field->size() <= most) || !spend(field->size())) return {};
    return buffer_.slice(static_cast<std::size_t>(field->data() - buffer_.data()), field->size());
  }
  std::string text(const flatbuffers::String* field, std::size_t most = max_name_bytes) {
    return field && require(field->size() <= most) && spend(field->size()) ? field->str() : "";
  }

  std::string unpack(const flatbuffers::String& it) { return text(&it); }
  ReplicaId unpack(const wire::Replica& it) { return {NodeId{it.node()}, it.incarnation()}; }
  raft::Position unpack(const wire::Position& it) { return {Term{it.term()}, RaftIndex{it.index()}}; }
  Ticket unpack(const wire::Ticket& it) { return {it.start(), it.number()}; }
  Mark unpack(const wire::Mark& it) { return {it.start(), it.nonce(), it.writes()}; }
  Sighting unpack(const wire::Sighting& it) { return {unpack(it.replica()), unpack(it.mark())}; }
  CommittedStart unpack(const wire::CommittedStart& it) {
    return {unpack(it.replica()), unpack(it.mark()), unpack(it.previous())};
  }
  Traits unpack(const wire::NodeTraits& it) {
    return {it.is_broker(), it.is_journal(), it.is_meta(), text(it.rack()), it.version()};
  }
  NodeCard unpack(const wire::Card& it) {
    return {needed(it.replica()), text(it.address()), needed(it.mark()), maybe(it.traits()).value_or(Traits{}),
            list(it.earlier(), max_earlier_starts_in_card)};
  }
  Charter unpack(const wire::Charter& it) {
    require(it.founders() && it.founders()->size() > 0);
    return {text(it.cluster_id()), it.nonce(), it.shards(), list(it.founders(), max_seeds)};
  }
  raft::Membership unpack(const wire::Members& it) {
    raft::Membership members{list(it.voters(), max_nodes), list(it.learners(), Roster::max_rows)};
    require(members.is_valid());
    return members;
  }
  std::shared_ptr<raft::SharedBody> unpack(const wire::SharedBody& it) {
    spend(sizeof(flatbuffers::uoffset_t));
    require(it.bytes() && it.bytes()->size() > 0);
    return std::make_shared<raft::SharedBody>(raft::SharedBody{bytes(it.bytes()).compact(), it.number(), 0});
  }
  std::shared_ptr<const raft::SharedBody> share(std::uint32_t place) {
    if (place == 0 || !require(place <= shared_.size())) return nullptr;
    require(++shared_[place - 1]->sharers <= max_sharers);
    return shared_[place - 1];
  }
  raft::Entry unpack(const wire::Entry& it) {
    spend(sizeof(wire::Position));
    return {needed(it.position()), bytes(it.body()),
            it.members() ? std::make_shared<const raft::Membership>(unpack(*it.members())) : nullptr,
            share(it.shared())};
  }
  RosterRow unpack(const wire::RosterRow& it) {
    return {needed(it.card()), up_to(Standing::removed, it.standing()), needed(it.proposed())};
  }
  Proposal unpack(const wire::Proposal& it) {
    spend(sizeof(wire::Replica) + sizeof(wire::Ticket));
    Proposal proposal{needed(it.origin()), needed(it.ticket()), {}};
    if (const auto* command = it.action_as_Command())
      proposal.action = bytes(command->bytes(), max_command_bytes);
    else if (const auto* removal = it.action_as_RemoveNode())
      proposal.action = RemoveNode{NodeId{removal->node()}};
    else
      proposal.action = needed(it.action_as_Card());
    return proposal;
  }

  raft::Payload unpack(const wire::Raft& it) {
    const auto ballot = up_to(raft::Ballot::transfer, it.ballot());
    const RaftIndex index{it.index()};
    switch (it.kind()) {
      case wire::RaftKind::vote_request:
        return raft::VoteRequest{ballot, needed(it.position())};
      case wire::RaftKind::vote_granted:
        return raft::VoteGranted{ballot};
      case wire::RaftKind::timeout_now:
        return raft::TimeoutNow{};
      case wire::RaftKind::append:
        return raft::Append{needed(it.position()), index, list(it.entries(), SIZE_MAX)};
      case wire::RaftKind::append_accepted:
        return raft::AppendAccepted{index, RaftIndex{it.synced()}};
      case wire::RaftKind::append_rejected:
        return raft::AppendRejected{index, needed(it.position())};
      case wire::RaftKind::heartbeat:
        return raft::Heartbeat{index};
      case wire::RaftKind::heartbeat_reply:
        return raft::HeartbeatReply{};
      case wire::RaftKind::read_request:
        return raft::ReadRequest{needed(it.ticket())};
      case wire::RaftKind::read_index:
        return raft::ReadIndex{needed(it.ticket()), index};
      case wire::RaftKind::confirm_leader:
        return raft::ConfirmLeader{it.round()};
      case wire::RaftKind::leader_confirmed:
        return raft::LeaderConfirmed{it.round()};
    }
    require(false);
    return {};
  }
  Hello unpack(const wire::Hello& it) {
    return {up_to(Channel::data, it.channel()),
            needed(it.card()),
            maybe(it.charter()),
            text(it.cluster_id()),
            list(it.seeds(), max_seeds),
            list(it.sightings(), max_sightings + Roster::max_rows),
            require(it.data_link() < max_data_links) ? it.data_link() : std::uint16_t{0},
            list(it.starts(), max_nodes * max_earlier_starts_in_card)};
  }
  Pulse unpack(const wire::Pulse& it) {
    Pulse pulse{text(it.leader()), it.in_force(), it.wall_ms(), it.reached(), it.loops()};
    const auto* missing = it.missing_data_links();
    if (require(it.loops() <= max_data_links) && missing && require(missing->size() <= max_data_links))
      pulse.missing_data_links.assign(missing->begin(), missing->end());
    return pulse;
  }
  /// Far enough from an overflow for any batch to follow.
  Offset offset(std::int64_t value) { return Offset(require(value >= 0 && value < INT64_MAX / 2) ? value : 0); }
  LogRange unpack(const wire::LogRange& it) {
    require(it.start() <= it.end());
    return {PartitionId(it.partition()), offset(it.start()), offset(it.end())};
  }
  CopiedBatch unpack(const wire::CopiedBatch& it) {
    spend(sizeof(flatbuffers::uoffset_t));
    return {offset(it.base_offset()), bytes(it.bytes())};
  }
  CopyPiece unpack(const wire::CopyPiece& it) {
    spend(sizeof(wire::LogRange));
    return {needed(it.wanted()), offset(it.log_start()), offset(it.lost_until()), list(it.batches(), SIZE_MAX)};
  }
  Bytes unpack(const wire::Payload& it) {
    spend(sizeof(flatbuffers::uoffset_t));
    return bytes(it.bytes());
  }
  Call unpack(const wire::Call& it) {
    return {it.kind(),
            it.sender(),
            it.id(),
            it.attempt(),
            LeaderEpoch(it.epoch()),
            LeaderEpoch(it.sender_epoch()),
            PartitionId(it.partition()),
            {bytes(it.fields()), list(it.payloads(), SIZE_MAX)},
            ShardId(it.sender_shard())};
  }
  CallReply unpack(const wire::CallReply& it) {
    return {
        it.sender(), it.id(), up_to(Errc::over_quota, it.error()), {bytes(it.fields()), list(it.payloads(), SIZE_MAX)}};
  }
  ShardMessage::Body body_of(const wire::ShardMessage& message) {
    if (const auto* it = message.body_as_Raft()) return RaftFrame{Term{it->term()}, unpack(*it)};
    if (const auto* it = message.body_as_CopyOffer())
      return CopyOffer{
          Term{it->term()}, {needed(it->last()), needed(it->members())}, list(it->logs(), SIZE_MAX), it->joint()};
    if (const auto* it = message.body_as_JointFetch())
      return JointFetch{it->offer(), it->number(), list(it->logs(), SIZE_MAX)};
    if (const auto* it = message.body_as_JointPiece())
      return JointPiece{it->offer(), it->number(), it->is_last(), list(it->entries(), SIZE_MAX)};
    if (const auto* it = message.body_as_PatchWanted()) return PatchWanted{needed(it->wanted())};
    if (const auto* it = message.body_as_Patch()) return Patch{needed(it->wanted()), bytes(it->batch())};
    if (const auto* it = message.body_as_CopyFetch())
      return CopyFetch{needed(it->wanted()), list(it->further(), CopyFetch::most_further)};
    if (const auto* it = message.body_as_CopyPiece()) {
      CopyPiece piece = unpack(*it);
      piece.further = list(it->further(), SIZE_MAX);
      return piece;
    }
    if (const auto* it = message.body_as_LeaveGranted()) return LeaveGranted{needed(it->as_of())};
    if (const auto* it = message.body_as_Call()) return unpack(*it);
    if (const auto* it = message.body_as_CallReply()) return unpack(*it);
    if (message.body_as_LeaveWanted()) return LeaveWanted{};
    if (message.body_as_CopyWanted()) return CopyWanted{};
    if (message.body_as_CopyEnded()) return CopyEnded{};
    require(message.body_as_Here() != nullptr);
    return Here{};
  }
  ShardMessage unpack(const wire::ShardMessage& it) {
    spend(sizeof(flatbuffers::uoffset_t));
    return {ShardId(it.shard()), it.from(), it.to(), body_of(it)};
  }
  Parcel unpack(const wire::Parcel& it) {
    shared_ = list(it.shared(), SIZE_MAX);
    return {it.generation(), list(it.messages(), SIZE_MAX)};
  }
  FrameBody body_of(const wire::Frame& frame) {
    if (const auto* it = frame.body_as_MemberNote()) return MemberNote{it->kind(), it->is_bulk(), bytes(it->fields())};
    if (const auto* it = frame.body_as_Parcel()) return unpack(*it);
    if (const auto* it = frame.body_as_Raft()) return RaftFrame{Term{it->term()}, unpack(*it)};
    if (const auto* it = frame.body_as_Pulse()) return unpack(*it);
    if (const auto* it = frame.body_as_Forward()) return Forward{list(it->proposals(), SIZE_MAX)};
    if (const auto* it = frame.body_as_SnapshotPiece())
      return SnapshotPiece{Term{it->term()}, it->offset(), it->is_last(), bytes(it->bytes())};
    if (const auto* it = frame.body_as_Refusal())
      return Refusal{text(it->sentence(), max_sentence_bytes), up_to(Standing::removed, it->standing())};
    return needed(frame.body_as_Hello());
  }
  Frame unpack(const wire::Frame& it) { return {it.writes(), body_of(it)}; }

  Base unpack(const wire::Base& it) {
    return {{needed(it.last()), needed(it.members())},
            {list(it.roster(), Roster::max_rows)},
            bytes(it.image(), max_image_bytes)};
  }
  LogRecord unpack(const wire::LogRecord& it) { return {it.number(), list(it.entries(), SIZE_MAX)}; }
  VoteRecord unpack(const wire::VoteRecord& it) {
    return {{needed(it.replica()), text(it.address()), maybe(it.charter()), list(it.starts(), max_remembered_starts)},
            {Term{it.term()}, maybe(it.candidate())},
            it.log_record(),
            list(it.sightings(), max_sightings),
            it.version()};
  }

  Bytes buffer_;
  std::size_t unspent_bytes_;
  std::vector<std::shared_ptr<raft::SharedBody>> shared_;  ///< of the parcel
  bool failed_ = false;
};

}  // namespace

std::optional<Frame> decode_frame(const Bytes& sealed) {
  return Unpacker::from<wire::Frame, Frame>(sealed);
}
std::optional<Proposal> decode_proposal(const Bytes& sealed) {
  return Unpacker::from<wire::Proposal, Proposal>(sealed);
}
std::optional<Base> decode_base(const Bytes& sealed) {
  return Unpacker::from<wire::Base, Base>(sealed);
}
std::optional<LogRecord> decode_log_record(const Bytes& sealed) {
  return Unpacker::from<wire::LogRecord, LogRecord>(sealed);
}
std::optional<VoteRecord> decode_vote_record(const Bytes& sealed) {
  return Unpacker::from<wire::VoteRecord, VoteRecord>(sealed);
}

}  // namespace braid::cluster
