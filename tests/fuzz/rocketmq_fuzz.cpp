// Braid, Apache-2.0.
//
// Bytes as RocketMQ's frames, and each frame's parts as a batch, a compressed body, properties and a filter. What is
// decoded encodes to the same, and a message that is stored comes back with its body.
#include <cstdlib>

#include "codecs/rocketmq/frame.hpp"
#include "codecs/rocketmq/records.hpp"
#include "codecs/rocketmq/state_messages.hpp"

namespace {

using namespace braid::rocketmq;
constexpr std::size_t kLimit = 1 << 20;

void require(bool holds) {
  if (!holds) std::abort();
}

void store_and_read(const Message& message, const Command& request) {
  braid::BatchBuilder builder;
  require(add_record(builder, message, braid::Timestamp(1)));
  const auto batch = braid::PlainBatch::of(builder.finish());
  const Page page = make_page(std::span(&batch, 1), {.topic = "t"});
  require(page.entries.size() == 1 && page.next == 1);
  const Message read = decode_stored(page.messages);
  require(read.body == message.body && read.flag == message.flag && read.properties.size() <= kMaxPropertyBytes);
  if (const auto filter = Filter::parse(request.text("expressionType"), request.text("subscription")))
    filter->matches(read.properties);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::Bytes rest = braid::Bytes::copy({data, size});
  decode_request(rest.view());
  for (Decoded decoded = decode(rest, kLimit); decoded.command; decoded = decode(rest, kLimit)) {
    const Command& request = *decoded.command;
    require(decoded.error.empty() && decoded.bytes <= rest.size());
    const Decoded part = decode(rest.slice(0, decoded.bytes - 1), kLimit);
    require(!part.command && part.error.empty());
    const Decoded again =
        decode(braid::Bytes::copy(std::string(encode_head(request).view()).append(request.body.view())), SIZE_MAX);
    require(!again.command || (again.command->opaque == request.opaque && again.command->body == request.body &&
                               again.command->signed_fields() == request.signed_fields()));
    if (const auto plain = inflate_body(request.body, request.number("f").value_or(0), kLimit))
      require(plain->size() <= kLimit);
    store_and_read({request.body, std::string(request.text("i"))}, request);
    for (const Message& each : decode_batch(request.body, {}).value_or(std::vector<Message>()))
      store_and_read(each, request);
    rest = rest.slice(decoded.bytes);
  }
  return 0;
}
