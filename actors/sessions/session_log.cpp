// Braid, Apache-2.0.
#include "actors/sessions/session_log.hpp"

#include "model/byte_io.hpp"

namespace braid::mqtt {
namespace {

constexpr std::uint8_t kVersion = 1, kVersionWithOwner = 2, kVersionWithHolder = 3;
constexpr unsigned kNoLocal = 4, kRetainAsPublished = 8, kRetainedToCome = 16;

}  // namespace

Bytes encode_session_key(const SessionKey& key) {
  ByteWriter out(16 + key.filter.size());
  out.u8(static_cast<std::uint8_t>(key.kind));
  out.u64(key.session);
  if (key.kind == 'F') out.raw(key.filter);
  if (key.kind == 'I') out.u16(key.packet_id.value);
  return out.finish();
}

std::optional<SessionKey> decode_session_key(const Bytes& bytes) {
  ByteReader in(bytes);
  SessionKey key;
  key.kind = static_cast<char>(in.u8());
  key.session = in.u64();
  if (key.kind == 'F')
    key.filter = in.take(in.remaining());
  else if (key.kind == 'I')
    key.packet_id = PacketId(in.u16());
  else if (key.kind != 'S')
    return std::nullopt;
  if (in.failed() || in.remaining() != 0 || (key.kind == 'F' && key.filter.empty())) return std::nullopt;
  return key;
}

StateChange left_share_record(std::uint64_t session) {
  return {encode_session_key({'F', session, Bytes::literal("$share/#/#")}), std::nullopt};  // nobody can have that
}

Bytes encode_session(const StoredSession& session) {
  ByteWriter out(64 + session.client_id.size() + (session.will ? session.will->bytes() : 0));
  const std::uint8_t version = session.holder != 0     ? kVersionWithHolder
                               : session.owner.empty() ? kVersion
                                                       : kVersionWithOwner;
  out.u8(version);
  out.sized(session.client_id);
  if (version >= kVersionWithOwner) out.sized(session.owner);
  if (version >= kVersionWithHolder) {
    out.u64(session.holder);
    out.u8(session.is_made_by_holder ? 1 : 0);
  }
  out.u32(session.expiry_s);
  out.i64(session.away_since_ms);
  out.u8(session.will ? 1 : 0);
  if (!session.will) return out.finish();
  const WillMessage& will = *session.will;
  out.sized(will.topic.view());
  out.sized(will.payload.view());
  out.sized(will.properties.view());
  out.u8(static_cast<std::uint8_t>(will.qos));
  out.u8(will.retain ? 1 : 0);
  out.u32(will.delay_s);
  return out.finish();
}

std::optional<StoredSession> decode_session(const Bytes& value) {
  ByteReader in(value);
  const std::uint8_t version = in.u8();
  if (version < kVersion || version > kVersionWithHolder) return std::nullopt;
  StoredSession session;
  session.client_id = in.take_sized();
  if (version >= kVersionWithOwner) session.owner = in.take_sized();
  if (version >= kVersionWithHolder) {
    session.holder = in.u64();
    session.is_made_by_holder = in.u8() != 0;
  }
  session.expiry_s = in.u32();
  session.away_since_ms = in.i64();
  if (in.u8() != 0) {
    auto will = std::make_shared<WillMessage>();
    will->topic = Bytes::copy(in.take_sized());
    will->payload = Bytes::copy(in.take_sized());
    will->properties = Bytes::copy(in.take_sized());
    const std::uint8_t qos = in.u8();
    if (qos > 2) return std::nullopt;
    will->qos = static_cast<QoS>(qos);
    will->retain = in.u8() != 0;
    will->delay_s = in.u32();
    will->publisher = client_number(session.client_id);
    session.will = std::move(will);
  }
  if (in.failed() || in.remaining() != 0) return std::nullopt;
  return session;
}

Bytes encode_unreleased(std::uint64_t name, std::int64_t era) {
  ByteWriter out(16);
  out.u64(name);
  out.i64(era);
  return out.finish();
}

std::optional<std::uint64_t> decode_unreleased(const Bytes& value, std::int64_t era) {
  ByteReader in(value);
  const std::uint64_t name = in.u64();
  // Earlier releases write the name alone, and read no further.
  return in.remaining() != 0 && in.i64() < era ? std::nullopt : std::optional(name);
}

void write_note(const SubscriptionNote& note, char* to) {
  to[0] = static_cast<char>((note.options.qos & 3u) | (note.options.no_local ? kNoLocal : 0u) |
                            (note.options.retain_as_published ? kRetainAsPublished : 0u) |
                            (note.retained_to_come ? kRetainedToCome : 0u));
  store_big(reinterpret_cast<std::uint8_t*>(to) + 1, note.options.subscription_identifier);
}

SubscriptionNote read_note(const char* from) {
  const auto bits = static_cast<unsigned char>(from[0]);
  SubscriptionNote note;
  note.options.qos = bits & 3;
  note.options.no_local = (bits & kNoLocal) != 0;
  note.options.retain_as_published = (bits & kRetainAsPublished) != 0;
  note.options.subscription_identifier = load_big<std::uint32_t>(reinterpret_cast<const std::uint8_t*>(from) + 1);
  note.retained_to_come = (bits & kRetainedToCome) != 0;
  return note;
}

}  // namespace braid::mqtt
