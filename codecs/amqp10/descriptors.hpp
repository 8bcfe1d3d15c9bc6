// Braid, Apache-2.0.
//
// The described types that mean something here, by their codes. A peer may say the name of one instead.
#pragma once

#include <cstdint>
#include <string_view>

namespace braid::amqp10 {

enum class Descriptor : std::uint64_t {
  open = 0x10,
  begin = 0x11,
  attach = 0x12,
  flow = 0x13,
  transfer = 0x14,
  disposition = 0x15,
  detach = 0x16,
  end = 0x17,
  close = 0x18,
  error = 0x1d,
  received = 0x23,
  accepted = 0x24,
  rejected = 0x25,
  released = 0x26,
  modified = 0x27,
  source = 0x28,
  target = 0x29,
  coordinator = 0x30,
  declare = 0x31,
  discharge = 0x32,
  declared = 0x33,
  transactional_state = 0x34,
  sasl_mechanisms = 0x40,
  sasl_init = 0x41,
  sasl_challenge = 0x42,
  sasl_response = 0x43,
  sasl_outcome = 0x44,
  header = 0x70,
  delivery_annotations = 0x71,
  message_annotations = 0x72,
  properties = 0x73,
  application_properties = 0x74,
  data = 0x75,
  sequence = 0x76,
  value = 0x77,
  footer = 0x78,
  // AMQP Filter Expressions 1.0, and Apache's.
  sql_filter = 0x120,
  properties_filter = 0x173,
  application_properties_filter = 0x174,
  no_local_filter = 0x468c'0000'0003,
  selector_filter = 0x468c'0000'0004,
  // RabbitMQ's have names only; these numbers never leave the process.
  stream_offset = 0xffff'ffff'0000'0001,
  stream_filter,
  stream_match_unfiltered,
  unknown,
  none,
};

Descriptor descriptor_named(std::string_view name);

}  // namespace braid::amqp10
