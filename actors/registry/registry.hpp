// Braid, Apache-2.0.
//
// The Schema Registry of a node: one actor that follows the topic `_schemas`, has requests answered from what that says
// (schemas/), and appends what they change. All that takes time is done on other threads, two at most:
//
//   readers   one job at a time: read what is new in the topic into the tables, then answer a request that only looks
//   writers   one request at a time that brings a schema or changes something, from its check until it is durable
//
// So a comparison that takes a second, or a sync, holds up nobody who asks for a schema. The tables change only while
// no writer is being checked, and before each of them they are brought to the topic's end: an append whose outcome
// nobody knows needs no care, and records that a mirror has written count like our own. Users take turns in both lines.
//
// A node that does not lead shard 0 has one too, for its schema checks. It only reads the topic.
#pragma once

#include <atomic>

#include "runtime/spelling.hpp"
#include "schemas/registry/requests.hpp"

namespace braid {

struct LogServices;

struct AskRegistry {
  std::shared_ptr<schemas::Request> request;  ///< the registry's from here on; null only asks it to catch up
  bool only_looks = true;
  std::size_t bytes = 0;  ///< of memory that it takes while it waits
};
struct RegistryAnswered {
  std::shared_ptr<schemas::Reply> reply;
};

using SchemaRegistry = Interface<Answers<AskRegistry, RegistryAnswered>>;

/// Grows with each change, before that is answered.
using RegistryChanges = std::shared_ptr<std::atomic<std::uint64_t>>;

/// Reads nothing before it is first asked, and makes its topic with the first change.
SchemaRegistry spawn_schema_registry(LogServices& services, RegistryChanges changes);
/// One for each loop: what is behind its `LogServices::schemas` (topic_schemas.hpp).
caf::actor spawn_schema_checker(LogServices& services, SchemaRegistry registry, RegistryChanges changes);

}  // namespace braid

BRAID_MESSAGE(braid::AskRegistry)
BRAID_MESSAGE(braid::RegistryAnswered)
