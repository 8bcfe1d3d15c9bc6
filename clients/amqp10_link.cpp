// Braid, Apache-2.0.
#include "clients/amqp10_link.hpp"

#include "codecs/amqp10/message.hpp"
#include "model/utf8.hpp"

namespace braid::clients {
namespace {

using amqp10::Descriptor;
using amqp10::Property;
using amqp10::Type;
using amqp10::Value;

constexpr std::uint32_t kMostLinkFrameBytes = 256u << 10, kSessionWindow = INT32_MAX;
/// Room for the header of a frame and its transfer.
constexpr std::uint32_t kTransferBytes = 64;
constexpr std::pair<std::string_view, Property> kLinkProperties[] = {
    {kReplyTo, Property::reply_to}, {kCorrelationId, Property::correlation_id}, {kContentType, Property::content_type}};

/// The error among the fields of `close`, `end`, `detach` or `rejected`.
std::string error_in(const Value& composite) {
  for (amqp10::Items items(composite.described()); !items.empty();) {
    const Value field = items.next();
    if (field.descriptor() != Descriptor::error) continue;
    amqp10::Items error(field.described());
    const std::string condition(error.next().text());
    return condition + " " + std::string(error.next().text().substr(0, 500));
  }
  return "no reason is given";
}

Value state_in(const Value& disposition) {
  amqp10::Fields fields(disposition);
  fields.skip(4);
  return fields.any();
}

/// Nothing of what has no usual form as a text.
std::optional<std::string> text_of(const Value& value) {
  if (value.is_text() || value.type() == Type::binary) return std::string(value.bytes());
  if (value.type() == Type::boolean) return value.as_bool() ? "true" : "false";
  if (value.type() == Type::unsigned_integer) return std::to_string(value.as_unsigned());
  if (value.is_integer() || value.type() == Type::timestamp) return std::to_string(value.as_integer());
  if (value.type() == Type::real) return to_json(Json(Json::Value(value.as_real())));
  if (value.type() != Type::uuid) return std::nullopt;
  std::string text;
  for (const char byte : value.bytes()) {
    if (const std::size_t at = text.size(); at == 8 || at == 13 || at == 18 || at == 23) text += '-';
    for (const int shift : {4, 0}) text += "0123456789abcdef"[(byte >> shift) & 15];
  }
  return text;
}

/// One that cannot be read is kept as it came.
Record record_in(std::string_view encoded, const std::string& address, bool& is_from_stream) {
  amqp10::Message message;
  if (amqp10::decode_message(encoded, message)) return {address, {}, std::string(encoded)};
  Record record{address, text_of(message.property(Property::subject)), std::string(message.payload)};
  for (amqp10::Items items(message.application_properties); !items.empty();) {
    const Value name = items.next();
    if (auto text = text_of(items.next())) record.headers.emplace_back(name.text(), std::move(text));
  }
  for (const auto& [name, property] : kLinkProperties)
    if (auto text = text_of(message.property(property))) record.headers.emplace_back(name, std::move(text));
  for (amqp10::Items items(message.annotations); !items.empty(); items.next())
    is_from_stream |= items.next().text() == kStreamOffset;
  for (const auto& [name, property] : {std::pair{"content-encoding", Property::content_encoding},
                                       {"user-id", Property::user_id},
                                       {"group-id", Property::group_id}})
    if (auto text = text_of(message.property(property))) record.properties.emplace_back(name, std::move(*text));
  record.id = text_of(message.property(Property::message_id)).value_or("");
  if (const Value created = message.property(Property::creation_time); created.type() == Type::timestamp)
    record.timestamp_ms = std::max<std::int64_t>(created.as_integer(), -1);
  return record;
}

void encode_message(ByteWriter& out, const Record& record) {
  // The keys of a map are distinct: the last of a name counts.
  std::map<std::string_view, std::string_view> headers;
  for (const auto& [name, value] : record.headers)
    if (is_utf8(name)) headers[name] = value ? std::string_view(*value) : "";
  amqp10::Writer to(out);
  const auto header = to.open_list(Descriptor::header);
  to.boolean(true).close(header);
  const auto properties = to.open_list(Descriptor::properties);
  record.id.empty() ? to.null() : to.string(record.id);
  to.null(2);  // user-id, to
  record.key&& is_utf8(*record.key) ? to.string(*record.key) : to.null();
  for (const auto& [name, property] : kLinkProperties) {
    const auto found = headers.find(name);
    if (found == headers.end() || !is_utf8(found->second)) {
      to.null();
      continue;
    }
    property == Property::content_type ? to.symbol(found->second) : to.string(found->second);
    headers.erase(found);
  }
  if (record.timestamp_ms >= 0) to.null(2).timestamp(record.timestamp_ms);
  to.close(properties);
  if (!headers.empty()) {
    const auto map = to.descriptor(Descriptor::application_properties).open_map();
    for (const auto& [name, value] : headers) to.string(name).text_or_binary(value);
    to.close(map);
  }
  to.descriptor(Descriptor::data).binary(record.value ? std::string_view(*record.value) : "");
}

/// It is this message that is wrong, not the moment.
bool is_for_good(const std::string& error) {
  namespace condition = amqp10::condition;
  for (const std::string_view known :
       {condition::decode_error, condition::invalid_field, condition::message_size_exceeded, condition::not_allowed,
        condition::not_implemented, std::string_view("com.microsoft:argument-error"),
        std::string_view("com.microsoft:argument-out-of-range")})
    if (error.starts_with(known)) return true;
  return false;
}

}  // namespace

template <class Performative>
void Amqp10Link::write(const Performative& performative, std::string_view payload) {
  ByteWriter& out = socket_.outbox();
  const std::size_t begun = amqp10::begin_frame(out, amqp10::FrameType::amqp, 0);
  amqp10::Writer to(out);
  amqp10::encode(to, performative);
  out.raw(payload);
  amqp10::end_frame(out, begun);
}

template <class Performative>
Performative Amqp10Link::read(const amqp10::Frame& frame) const {
  Performative performative;
  if (!amqp10::decode(frame.performative, performative)) socket_.fail("the broker's frame is malformed");
  return performative;
}

bool Amqp10Link::decode(amqp10::Frame& frame) {
  const auto step = amqp10::decode_frame(socket_.received(), kMostLinkFrameBytes, frame);
  if (step.status == amqp10::FrameStep::Status::need_more) return false;
  if (step.status == amqp10::FrameStep::Status::failed) socket_.fail("the broker sends " + std::string(step.problem));
  socket_.take(step.bytes);
  const Descriptor kind = frame.performative.descriptor();
  if (kind == Descriptor::detach || kind == Descriptor::end || kind == Descriptor::close)
    socket_.fail("the broker has ended the link: " + error_in(frame.performative));
  if (kind == Descriptor::flow) take_flow(read<amqp10::Flow>(frame));
  return true;
}

amqp10::Frame Amqp10Link::next_frame() {
  amqp10::Frame frame;
  while (!decode(frame)) socket_.receive_more();
  return frame;
}

amqp10::Frame Amqp10Link::await(Descriptor kind) {
  while (true)
    if (const amqp10::Frame frame = next_frame(); frame.performative.descriptor() == kind) return frame;
}

void Amqp10Link::exchange_headers(std::string_view header) {
  socket_.outbox().raw(header);
  while (socket_.received().size() < header.size()) socket_.receive_more();
  if (!socket_.received().starts_with(header)) socket_.fail("the server does not speak AMQP 1.0 with SASL");
  socket_.take(header.size());
}

void Amqp10Link::log_in() {
  const Endpoint& endpoint = socket_.endpoint();
  exchange_headers(amqp10::sasl_header);
  const Value offered = amqp10::Fields(await(Descriptor::sasl_mechanisms).performative).any();
  const std::string mechanism = !endpoint.user.empty()                                          ? "PLAIN"
                                : !endpoint.certificate.empty() && offered.has_text("EXTERNAL") ? "EXTERNAL"
                                                                                                : "ANONYMOUS";
  if (!offered.has_text(mechanism)) socket_.fail("the broker does not support authentication with " + mechanism);
  const std::size_t begun = amqp10::begin_frame(socket_.outbox(), amqp10::FrameType::sasl, 0);
  amqp10::Writer to(socket_.outbox());
  const auto init = to.open_list(Descriptor::sasl_init);
  to.symbol(mechanism).binary(endpoint.user.empty() ? "" : '\0' + endpoint.user + '\0' + endpoint.password).close(init);
  amqp10::end_frame(socket_.outbox(), begun);
  if (amqp10::Fields(await(Descriptor::sasl_outcome).performative).number(1) != 0)
    socket_.fail("authentication failed");
}

Amqp10Link::Amqp10Link(const Endpoint& endpoint, Amqp10Node node) : socket_(endpoint), node_(std::move(node)) {
  log_in();
  exchange_headers(amqp10::amqp_header);
  // Nothing else is answered by all brokers, so it is their heartbeats that tell a receiver that they are there.
  constexpr std::int64_t least_idle_ms = 100;  // Braid refuses less
  const auto idle_ms = static_cast<std::uint32_t>(
      node_.prefetch == 0 ? 0 : std::max<std::int64_t>(endpoint.patience_ms / 2, least_idle_ms));
  write(amqp10::Open{node_.container, node_.hostname, kMostLinkFrameBytes, 0, idle_ms, {}, {}});
  const auto opened = read<amqp10::Open>(await(Descriptor::open));
  frame_bytes_ = std::clamp(opened.max_frame_bytes, amqp10::least_max_frame_bytes, kMostLinkFrameBytes);
  idle_ms_ = opened.idle_timeout_ms;
  write(amqp10::Begin{{}, 0, kSessionWindow, kSessionWindow});
  const auto begun = read<amqp10::Begin>(await(Descriptor::begin));
  next_incoming_id_ = begun.next_outgoing_id;
  remote_window_ = begun.incoming_window;
}

void Amqp10Link::attach() {
  if (std::exchange(is_attached_, true)) return;
  const bool receives = node_.prefetch != 0;
  ByteWriter capabilities, theirs, ours;
  const std::string_view capability = node_.capability;
  if (!capability.empty()) amqp10::Writer(capabilities).symbols({&capability, 1});
  amqp10::Terminus terminus;
  amqp10::Writer to_theirs(theirs), to_ours(ours);
  amqp10::encode(to_ours, receives ? Descriptor::target : Descriptor::source, terminus);
  terminus.address = node_.address;
  terminus.is_durable = true;  // else RabbitMQ 3 makes, and insists on, a queue that is not
  if (!capability.empty()) terminus.capabilities = Value::of(capabilities.view());
  amqp10::encode(to_theirs, receives ? Descriptor::source : Descriptor::target, terminus);
  amqp10::Attach request;
  request.name = node_.container;
  request.is_receiver = receives;
  request.sender_settles = amqp10::SenderSettles::unsettled;
  request.source = Value::of((receives ? theirs : ours).view());
  request.target = Value::of((receives ? ours : theirs).view());
  write(request);
  const auto answer = read<amqp10::Attach>(await(Descriptor::attach));
  // A refusal; its reason follows.
  if ((receives ? answer.source : answer.target).is_null()) await(Descriptor::detach);
  most_message_bytes_ = answer.max_message_bytes == 0 ? UINT64_MAX : answer.max_message_bytes;
  if (!receives) return;
  amqp10::Terminus granted;
  is_subscription_ = capability == "topic" || (amqp10::decode(answer.source, granted) &&
                                               (granted.copies || granted.capabilities.has_text("topic")));
  for (const std::string_view prefix : {"/exchange/", "/exchanges/", "/topic/", "topic://"})
    is_subscription_ |= node_.address.starts_with(prefix);
  delivery_count_ = answer.initial_delivery_count;
  grant_credit();
}

// -- sending ----------------------------------------------------------------------------------------------------------

void Amqp10Link::take_flow(const amqp10::Flow& flow) {
  // What is on its way to them counts against what they grant.
  const auto left = [](std::uint32_t granted, std::uint32_t on_its_way) {
    return granted - std::min(granted, on_its_way);
  };
  remote_window_ = left(flow.incoming_window, next_outgoing_id_ - flow.next_incoming_id.value_or(0));
  if (node_.prefetch == 0 && flow.handle && flow.link_credit)
    credit_ = left(*flow.link_credit, delivery_count_ - flow.delivery_count.value_or(0));
}

void Amqp10Link::take_answer() {
  const amqp10::Frame frame = next_frame();
  if (frame.performative.descriptor() != Descriptor::disposition) return;
  const auto said = read<amqp10::Disposition>(frame);
  const Descriptor outcome = said.state.outcome;
  if (outcome == Descriptor::none && !said.settled) return;
  std::optional<Refusal> refusal;
  if (outcome == Descriptor::released) refusal = {"the broker has released it: no queue gets it", true};
  if (outcome == Descriptor::rejected) refusal = {error_in(state_in(frame.performative))};
  if (outcome == Descriptor::rejected ? !is_for_good(refusal->reason) : !refusal && outcome != Descriptor::accepted)
    refusal = Refusal{.reason = "the broker did not accept a message" + (refusal ? ": " + refusal->reason : ""),
                      .is_for_now = true};
  auto& open = sending_.open;
  for (auto each = open.lower_bound(said.first); each != open.end() && each->first <= said.last;) {
    if (refusal) sending_.refuse(each->second, *refusal);
    each = open.erase(each);
  }
  if (!said.settled) write(amqp10::Disposition{false, said.first, said.last, true, {outcome}});
}

void Amqp10Link::write_message(std::string_view message) {
  const std::string tag = std::to_string(delivery_count_);
  amqp10::Transfer transfer;
  transfer.delivery_id = delivery_count_++;
  transfer.tag = tag;
  --credit_;
  do {
    while (remote_window_ == 0) take_answer();
    const std::string_view part = message.substr(0, frame_bytes_ - kTransferBytes);
    message.remove_prefix(part.size());
    transfer.more = !message.empty();
    write(transfer, part);
    ++next_outgoing_id_;
    --remote_window_;
  } while (transfer.more);
}

Refusals Amqp10Link::send(const Records& records) {
  sending_ = Sending{records.size()};
  attach();
  ByteWriter message;
  for (std::size_t place = 0; place < sending_.end; ++place) {
    message.truncate(0);
    encode_message(message, records[place]);
    if (message.size() > most_message_bytes_) {
      sending_.refuse(place, {"too large: the broker takes " + std::to_string(most_message_bytes_) + " bytes"});
      continue;
    }
    // No range of an answer goes around the end of the numbers.
    while (place < sending_.end && (credit_ == 0 || (delivery_count_ == 0 && !sending_.open.empty()))) take_answer();
    if (place >= sending_.end) break;
    sending_.await_answer(delivery_count_, place);
    write_message(message.view());
  }
  while (sending_.awaits_answers()) take_answer();
  socket_.flush();
  return std::move(sending_.refusals);
}

void Amqp10Link::check_usable() {
  // Twice: the end of the connection may be behind other frames.
  for (int reads = 0; reads < 2 && socket_.receive_within(0); ++reads)
    for (amqp10::Frame frame; decode(frame);) continue;
}

// -- receiving --------------------------------------------------------------------------------------------------------

void Amqp10Link::grant_credit() {
  write(amqp10::Flow{next_incoming_id_,
                     kSessionWindow,
                     next_outgoing_id_,
                     kSessionWindow,
                     0,
                     delivery_count_,
                     node_.prefetch,
                     false,
                     false,
                     {}});
}

bool Amqp10Link::take_transfer(const amqp10::Frame& frame) {
  const auto transfer = read<amqp10::Transfer>(frame);
  ++next_incoming_id_;
  if (!arriving_id_) {
    if (!(arriving_id_ = transfer.delivery_id)) socket_.fail("the broker sends a message without a number");
    ++delivery_count_;
    arriving_.clear();
    is_arriving_settled_ = false;
  }
  is_arriving_settled_ |= transfer.settled;
  if (arriving_.size() + frame.payload.size() > socket_.endpoint().most_message_bytes)
    socket_.fail("the broker's message is too large");
  arriving_ += frame.payload;
  if (transfer.more && !transfer.aborted) return false;
  if (!transfer.aborted && !is_arriving_settled_) unsettled_.push_back(*arriving_id_);
  arriving_id_.reset();
  return !transfer.aborted;
}

void Amqp10Link::receive(std::int64_t wait_ms, const TakeRecord& take) {
  attach();
  if (socket_.is_ping_due(idle_ms_ == 0 ? INT64_MAX : idle_ms_ / 4))
    amqp10::end_frame(socket_.outbox(), amqp10::begin_frame(socket_.outbox(), amqp10::FrameType::amqp, 0));
  for (bool has_read = false;;) {
    if (amqp10::Frame frame; !decode(frame)) {
      if (std::exchange(has_read, true) || !socket_.receive_within(wait_ms)) return;
    } else if (frame.performative.descriptor() == Descriptor::transfer && take_transfer(frame)) {
      if (Record record = record_in(arriving_, node_.address, is_subscription_); !take(record)) return;
      wait_ms = 0;
    }
  }
}

void Amqp10Link::acknowledge() {
  for (std::size_t first = 0, last = 0; first < unsettled_.size(); first = ++last) {
    while (last + 1 < unsettled_.size() && unsettled_[last + 1] == unsettled_[last] + 1) ++last;
    write(amqp10::Disposition{true, unsettled_[first], unsettled_[last], true, {Descriptor::accepted}});
  }
  unsettled_.clear();
  if (is_attached_) grant_credit();
  socket_.flush();
}

}  // namespace braid::clients
