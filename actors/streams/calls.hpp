// Braid, Apache-2.0.
//
// The two calls to the leader of a stream's partition.
#pragma once

#include "actors/log/calls/call.hpp"
#include "actors/streams/types.hpp"

namespace braid::calls {

template <>
struct CallOf<streams::ReadStream> : CallTraits<Kind::read_stream, streams::StreamRead> {};
template <>
struct CallOf<streams::WriteStream> : CallTraits<Kind::write_stream, streams::StreamWritten> {};

}  // namespace braid::calls
