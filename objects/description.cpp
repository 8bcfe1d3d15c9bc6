// Braid, Apache-2.0.
#include "objects/description.hpp"

#include "objects/envelope.hpp"

namespace braid::objects {
namespace {

constexpr std::string_view kDescriptionMagic = "BraidDe1";

void write_topic(ByteWriter& out, const Description::Topic& topic) {
  write_id(out, topic.id);
  out.sized(topic.name);
  out.i32(topic.partition_count);
  out.varint(topic.config.size());
  for (const auto& [name, value] : topic.config) out.sized(name), out.sized(value);
  out.varint(topic.partitions.size());
  for (const auto& [index, partition] : topic.partitions) {
    out.i32(index);
    out.i64(partition.start.value);
    out.varint(partition.inherited.size());
    for (const auto& [folder, end] : partition.inherited) write_id(out, folder), out.i64(end.value);
  }
}

/// Calls `read_one` as often as the next number says, or until the bytes end.
template <class ReadOne>
void read_counted(ByteReader& in, ReadOne read_one) {
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) read_one();
}

Description::Topic read_topic(ByteReader& in) {
  Description::Topic topic{read_id(in), std::string(in.take_sized()), in.i32()};
  if (topic.partition_count < 1) in.fail();
  read_counted(in, [&] {
    const std::string name(in.take_sized());
    topic.config[name] = in.take_sized();
  });
  read_counted(in, [&] {
    Description::Partition& partition = topic.partitions[in.i32()];
    partition.start = Offset(in.i64());
    if (partition.start.value < 0) in.fail();
    read_counted(in, [&] {
      const Folder folder = read_id(in);
      partition.inherited[folder] = Offset(in.i64());
    });
  });
  return topic;
}

}  // namespace

Bytes write_description(const Description& description) {
  ByteWriter out = begin_envelope(kDescriptionMagic);
  out.sized(description.cluster_id);
  out.varint(description.topics.size());
  for (const Description::Topic& topic : description.topics) write_topic(out, topic);
  out.varint(description.groups.size());
  for (const Description::Group& group : description.groups) {
    out.sized(group.name);
    out.u8(group.is_share_group);
    out.varint(group.positions.size());
    for (const Description::Position& position : group.positions) {
      out.sized(position.topic);
      out.i32(position.partition);
      out.i64(position.offset.value);
      out.sized(position.metadata);
    }
  }
  return close_envelope(out);
}

std::optional<Description> read_description(const Bytes& bytes) {
  ByteReader in = open_envelope(bytes, kDescriptionMagic);
  Description description{std::string(in.take_sized())};
  read_counted(in, [&] { description.topics.push_back(read_topic(in)); });
  read_counted(in, [&] {
    Description::Group group{std::string(in.take_sized()), in.u8() != 0};
    read_counted(in, [&] {
      group.positions.push_back(
          {std::string(in.take_sized()), in.i32(), Offset(in.i64()), std::string(in.take_sized())});
    });
    description.groups.push_back(std::move(group));
  });
  return in.failed() || in.remaining() > 0 ? std::nullopt : std::optional(std::move(description));
}

}  // namespace braid::objects
