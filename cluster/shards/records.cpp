// Braid, Apache-2.0.
//
// Numbers are varints. An entry begins with its kind; a batch lies at the end of its own, as it is.
#include "cluster/shards/records.hpp"

#include <set>

#include "model/byte_io.hpp"
#include "persistence/journal/format.hpp"

namespace braid::cluster {
namespace {

/// Stored: numbers stay.
enum EntryTag : std::uint8_t { tag_empty = 0, tag_batch = 1, tag_log_starts = 2, tag_drop = 3, tag_members = 4 };

void put_replica(ByteWriter& out, raft::ReplicaId id) {
  out.zigzag32(id.node.value);
  out.u64(id.incarnation);
}
raft::ReplicaId take_replica(ByteReader& in) {
  return {NodeId{in.zigzag32()}, in.u64()};
}

void put_members(ByteWriter& out, const raft::Membership& members) {
  for (const auto* some : {&members.voters, &members.learners}) {
    out.varint(some->size());
    for (const auto id : *some) put_replica(out, id);
  }
}
raft::Membership take_members(ByteReader& in) {
  raft::Membership members;
  for (auto* some : {&members.voters, &members.learners})
    for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) some->push_back(take_replica(in));
  return members;
}

void put_place(ByteWriter& out, PartitionId partition, Offset offset) {
  out.varint(partition.value);
  out.varint(static_cast<std::uint64_t>(offset.value));
}
template <class Place>
std::vector<Place> take_places(ByteReader& in) {
  std::vector<Place> places;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left)
    places.push_back({PartitionId(in.varint()), Offset(static_cast<std::int64_t>(in.varint(62)))});
  return places;
}

bool is_possible(const ShardBatch& batch) {
  if (batch.batch.empty() || batch.last_offset_delta < 0 || batch.last_offset_delta == INT32_MAX) return false;
  if (batch.batch.size() > journal::kMaxBodyBytes - journal::Sharing{256, 256}.prefix_bytes()) return false;
  if (batch.targets.size() == 1) return true;
  std::set<PartitionId> different;
  for (const auto& target : batch.targets) different.insert(target.partition);
  return !different.empty() && different.size() == batch.targets.size() &&
         different.size() <= SharedAppendRequest::max_targets;
}

std::optional<ShardChange> take_change(const Bytes& body, const raft::SharedBody* shared) {
  ByteReader in(body);
  std::optional<ShardChange> change;
  const std::uint8_t tag = in.u8();
  if (shared && tag != tag_batch) return std::nullopt;
  switch (tag) {
    case tag_batch: {
      ShardBatch batch{
          take_places<ShardBatch::Target>(in), {}, in.zigzag32(), Timestamp(in.zigzag64()), Timestamp(in.zigzag64())};
      batch.batch = shared ? shared->bytes : in.take(in.remaining());
      if (is_possible(batch)) change = std::move(batch);
      break;
    }
    case tag_log_starts:
      change = take_places<LogStart>(in);
      break;
    case tag_drop:
      change = DropLog{PartitionId(in.varint())};
      break;
    default:
      break;
  }
  if (in.failed() || in.remaining() > 0) return std::nullopt;
  return change;
}

}  // namespace

Bytes encode_change(const ShardChange& change) {
  const auto* batch = std::get_if<ShardBatch>(&change);
  ByteWriter out(batch ? 32 + 20 * batch->targets.size() + batch->batch.size() : 32);
  if (batch) {
    out.u8(tag_batch);
    out.varint(batch->targets.size());
    for (const auto& target : batch->targets) put_place(out, target.partition, target.base_offset);
    out.zigzag32(batch->last_offset_delta);
    out.zigzag64(batch->max_timestamp.value);
    out.zigzag64(batch->arrived.value);
    out.raw(batch->batch);
  } else if (const auto* starts = std::get_if<std::vector<LogStart>>(&change)) {
    out.u8(tag_log_starts);
    out.varint(starts->size());
    for (const LogStart& start : *starts) put_place(out, start.partition, start.offset);
  } else {
    out.u8(tag_drop);
    out.varint(std::get<DropLog>(change).partition.value);
  }
  return out.finish();
}

Bytes encode_without_bytes(ShardBatch batch) {
  batch.batch = {};
  return encode_change(std::move(batch));
}

std::optional<ShardChange> decode_change(const Bytes& body) {
  return take_change(body, nullptr);
}

std::optional<ReplicatedEntry> to_journal(const raft::Entry& entry) {
  ReplicatedEntry stored{entry.position.term, entry.position.index, entry.body};
  if (entry.body.empty() && !entry.shared) {
    ByteWriter out(64);
    out.u8(entry.members ? tag_members : tag_empty);
    if (entry.members) put_members(out, *entry.members);
    stored.content = out.finish();
    return stored;
  }
  auto change = entry.members ? std::nullopt : take_change(entry.body, entry.shared.get());
  if (!change) return std::nullopt;
  if (auto* batch = std::get_if<ShardBatch>(&*change)) stored.content = std::move(*batch);
  return stored;
}

std::optional<raft::Entry> from_journal(const ReplicatedEntry& stored) {
  raft::Entry entry{{stored.term, stored.index}};
  const auto* batch = std::get_if<ShardBatch>(&stored.content);
  if (batch && stored.sharers > 1)
    entry.shared =
        std::make_shared<const raft::SharedBody>(raft::SharedBody{batch->batch, stored.place, stored.sharers});
  const Bytes body = !batch         ? std::get<Bytes>(stored.content)
                     : entry.shared ? encode_without_bytes(*batch)
                                    : encode_change(*batch);
  ByteReader in(body);
  const std::uint8_t tag = in.u8();
  if (tag == tag_members) {
    entry.members = std::make_shared<const raft::Membership>(take_members(in));
    if (!entry.members->is_valid()) return std::nullopt;
  } else if (tag != tag_empty) {
    if (!take_change(body, entry.shared.get())) return std::nullopt;
    entry.body = body;
  }
  if (in.failed()) return std::nullopt;
  return entry;
}

Bytes encode_mark(const ReplicaMark& mark) {
  ByteWriter out(96);
  out.u64(mark.generation);
  out.u64(mark.node_incarnation);
  out.u64(mark.incarnation);
  out.varint(mark.vote.term.value);
  out.u8(mark.vote.candidate.has_value());
  if (mark.vote.candidate) put_replica(out, *mark.vote.candidate);
  put_members(out, mark.members);
  out.u8(mark.is_copying);
  out.varint(mark.floor.term.value);
  out.varint(mark.floor.index.value);
  return out.finish();
}

std::optional<ReplicaMark> decode_mark(const Bytes& bytes) {
  ByteReader in(bytes);
  ReplicaMark mark{in.u64(), in.u64(), in.u64(), {Term{in.varint(31)}}};
  if (in.u8()) mark.vote.candidate = take_replica(in);
  mark.members = take_members(in);
  mark.is_copying = in.u8();
  mark.floor = {Term{in.varint(31)}, RaftIndex{in.varint(63)}};
  if (in.failed() || !(mark.members.is_valid() || mark.members == raft::Membership{})) return std::nullopt;
  return mark;
}

}  // namespace braid::cluster
