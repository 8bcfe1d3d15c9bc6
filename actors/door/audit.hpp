// Braid, Apache-2.0.
//
// Who changed or was refused what: a JSON object for each event in the topic `__audit`, with the user as its key.
//
// Anybody can be refused a million times a second. So a loop gathers for a second, writes equal events once with their
// count, and of too many only says how many they were. Refusals never take the room of changes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/core/services.hpp"
#include "model/batch_builder.hpp"
#include "runtime/spelling.hpp"

namespace braid {

struct LogServices;

struct AuditEvent {
  std::string user, address;
  std::string_view protocol;
  std::string_view event = {};  ///< login_refused, denied, allowed, changed, left_out
  std::string what = {}, why = {};
  friend auto operator<=>(const AuditEvent&, const AuditEvent&) = default;
};

/// Adds the event's record to the last of the batches, or begins another.
class AuditRecords {
 public:
  void add(const AuditEvent& event, std::uint64_t count, Timestamp now);
  std::vector<Bytes> finish();

 private:
  BatchBuilder builder_;
  std::vector<Bytes> batches_;
};

struct WriteAudit {
  std::vector<Bytes> batches;
};
/// One for the node. It makes the topic when it is first asked to write, so a broker that asks nobody has none.
using AuditWriter = Interface<Takes<WriteAudit>>;
AuditWriter spawn_audit_writer(LogServices& services);

/// Of one loop.
class Audit {
 public:
  Audit(LoopServices& services, const AuditWriter& writer) : services_(services), writer_(writer) {}

  void note(AuditEvent event);
  void leave_out();
  /// Now, and not when the second is over.
  void flush();

 private:
  void flush_soon();

  LoopServices& services_;
  const AuditWriter& writer_;
  std::map<AuditEvent, std::uint64_t> refusals_, changes_;
  std::uint64_t left_out_ = 0;
  bool due_ = false;
};

}  // namespace braid

BRAID_MESSAGE(braid::WriteAudit)
