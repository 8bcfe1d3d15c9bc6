// Braid, Apache-2.0.
//
// Frames (2.3) and the performatives in them (2.7, 5.3.3), with the fields that mean something to this broker. What was
// decoded shows the bytes of its frame.
#pragma once

#include "codecs/amqp10/errors.hpp"
#include "codecs/amqp10/writer.hpp"

namespace braid::amqp10 {

inline constexpr std::string_view amqp_header{"AMQP\0\1\0\0", 8}, sasl_header{"AMQP\3\1\0\0", 8};
inline constexpr std::uint32_t frame_header_bytes = 8, least_max_frame_bytes = 512;

enum class FrameType : std::uint8_t { amqp = 0, sasl = 1 };

struct Frame {
  FrameType type = FrameType::amqp;
  std::uint16_t channel = 0;
  Value performative;  ///< null in an empty frame
  std::string_view payload;
};
struct FrameStep {
  enum class Status : std::uint8_t { frame, need_more, failed };
  Status status;
  std::size_t bytes = 0;  ///< of the frame, whole or not
  std::string_view problem = {};
};
FrameStep decode_frame(std::string_view bytes, std::uint32_t max_bytes, Frame& into);

/// What lies between the two is the frame's body; `more_bytes` of it follow from elsewhere.
std::size_t begin_frame(ByteWriter& out, FrameType type, std::uint16_t channel);
void end_frame(ByteWriter& out, std::size_t begun, std::size_t more_bytes = 0);

struct Open {
  std::string_view container_id, hostname;
  std::uint32_t max_frame_bytes = UINT32_MAX;
  std::uint16_t channel_max = UINT16_MAX;
  std::uint32_t idle_timeout_ms = 0;
  Value offered_capabilities, properties;
};

struct Begin {
  std::optional<std::uint32_t> remote_channel;
  std::uint32_t next_outgoing_id = 0, incoming_window = 0, outgoing_window = 0, handle_max = UINT32_MAX;
};

enum class SenderSettles : std::uint8_t { unsettled = 0, settled = 1, mixed = 2 };

struct Attach {
  std::string_view name;
  std::uint32_t handle = 0;
  bool is_receiver = false;
  SenderSettles sender_settles = SenderSettles::mixed;
  bool receiver_settles_second = false;
  Value source, target;
  Value unsettled;  ///< states by delivery-tag; null unless the link is resumed (2.6.13)
  bool incomplete_unsettled = false;
  std::uint32_t initial_delivery_count = 0;
  std::uint64_t max_message_bytes = 0;  ///< 0: no limit
  Value offered_capabilities, desired_capabilities, properties;
};

/// A source or a target (3.5.3, 3.5.4).
struct Terminus {
  std::optional<std::string_view> address;
  bool is_durable = false, is_dynamic = false;
  Value capabilities;
  // Of a source.
  bool copies = false;  ///< its distribution mode
  Value filters, default_outcome;
};

struct Flow {
  std::optional<std::uint32_t> next_incoming_id;
  std::uint32_t incoming_window = 0, next_outgoing_id = 0, outgoing_window = 0;
  std::optional<std::uint32_t> handle, delivery_count, link_credit;
  bool drain = false, echo = false;
  Value properties;
};

struct Transfer {
  std::uint32_t handle = 0;
  std::optional<std::uint32_t> delivery_id;
  std::string_view tag;
  std::uint32_t format = 0;
  bool settled = false, more = false;
  Value state;
  bool resume = false, aborted = false;
};

/// A delivery's state (3.4), in a transaction (4.5.8) or outside.
struct State {
  Descriptor outcome = Descriptor::none;  ///< accepted, rejected, released, modified, declared; none: it has none yet
  bool delivery_failed = false, undeliverable_here = false;
  std::optional<std::string_view> transaction = {};  ///< that it is in, or that was declared
  const Error* error = nullptr;                      ///< why it is rejected; only written
  Value annotations = {};                            ///< of `modified`; only read
};

struct Disposition {
  bool is_receiver = false;
  std::uint32_t first = 0, last = 0;
  bool settled = false;
  State state = {};
};

struct Detach {
  std::uint32_t handle = 0;
  bool closed = false;
  const Error* error = nullptr;  ///< only written
};

/// Of the described list. False: a field is missing that must be there, or has another type than it must have.
[[nodiscard]] bool decode(const Value& from, Open& into);
[[nodiscard]] bool decode(const Value& from, Begin& into);
[[nodiscard]] bool decode(const Value& from, Attach& into);
[[nodiscard]] bool decode(const Value& from, Terminus& into);
[[nodiscard]] bool decode(const Value& from, Flow& into);
[[nodiscard]] bool decode(const Value& from, Transfer& into);
[[nodiscard]] bool decode(const Value& from, State& into);
[[nodiscard]] bool decode(const Value& from, Disposition& into);
[[nodiscard]] bool decode(const Value& from, Detach& into);

void encode(Writer& to, const Open& open);
void encode(Writer& to, const Begin& begin);
void encode(Writer& to, const Attach& attach);
void encode(Writer& to, const Flow& flow);
/// Up to `state`.
void encode(Writer& to, const Transfer& transfer);
void encode(Writer& to, const State& state);
void encode(Writer& to, const Disposition& disposition);
void encode(Writer& to, const Detach& detach);
/// `kind`: source or target.
void encode(Writer& to, Descriptor kind, const Terminus& terminus);

/// `end` and `close`, which say the same.
struct Ending {
  Descriptor kind;
  const Error* error = nullptr;
};
void encode(Writer& to, const Ending& ending);

}  // namespace braid::amqp10
