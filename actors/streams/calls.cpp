// Braid, Apache-2.0.
#include "actors/streams/calls.hpp"

#include "actors/log/calls/fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<streams::Status> last_value<streams::Status> = streams::Status::storage_failed;
template <>
inline constexpr std::optional<streams::Action> last_value<streams::Action> = streams::Action::touch;

BRAID_FIELDS(streams::Position, &S::generation, &S::offset);
BRAID_FIELDS(streams::Source, &S::topic, &S::partition, &S::key, &S::position, &S::sub_offset, &S::fork_generation,
             &S::pin);
BRAID_FIELDS(streams::Config, &S::content_type, &S::ttl_s, &S::expires_ms, &S::source);
BRAID_FIELDS(streams::Producer, &S::id, &S::epoch, &S::sequence);
BRAID_FIELDS(streams::Info, &S::id, &S::config, &S::is_closed, &S::tail);
BRAID_CALL_FIELDS(streams::ReadStream, &S::partition, &S::key, &S::from, &S::until, &S::pin, &S::max_bytes, &S::wait_ms,
                  &S::extends_ttl, &S::skips_lost);
BRAID_CALL_FIELDS(streams::StreamRead, &S::status, &S::info, &S::messages, &S::next);
BRAID_CALL_FIELDS(streams::WriteStream, &S::partition, &S::key, &S::action, &S::config, &S::messages, &S::closes,
                  &S::producer, &S::sequence, &S::pin, &S::id, &S::has_fork_position);
BRAID_CALL_FIELDS(streams::StreamWritten, &S::status, &S::info, &S::producer, &S::reason);

}  // namespace braid::calls
