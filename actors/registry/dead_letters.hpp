// Braid, Apache-2.0.
//
// Writes refused records to topics of dead letters, which it creates on demand. Their names are no settings, or who
// may alter one topic could write to any other.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/hooks/message.hpp"
#include "actors/log/services.hpp"

namespace braid {

/// It is a part of an actor, and there is one for each loop. Its functions may be called in the midst of other actors.
class DeadLetterWriter {
 public:
  struct Record {
    std::optional<std::string_view> key, value;
    std::vector<HeaderView> headers;
    std::string_view reason, user;
    std::uint64_t publisher = 0;  ///< As in AppendBatch.
  };
  using Written = std::function<void(Errc, const std::string& why_not)>;

  /// `soon` runs its work later, in the context of `actor`.
  DeadLetterWriter(PinnedBase& actor, LogServices& services, std::function<void(std::function<void()>)> soon)
      : actor_(actor), services_(services), soon_(std::move(soon)), memory_(services.budget) {}

  /// For a record that fails the schema of its topic NAME. It goes to NAME-dlq.
  void keep_mismatch(const Topic& of, Record record, Written then);
  /// For a message whose sender cannot be told (Hooks::keep_refused). It goes to its tenant's `_dead_letters`.
  void keep_refused(const HookedMessage& message, const ext::Done& done);

 private:
  void write(const std::string& to, const Record& record, std::int32_t max_message_bytes, Written then);
  void append(const std::string& to, Bytes batch, std::uint64_t publisher, const Written& then);
  void create_topic(const std::string& to, std::int32_t of_message_bytes, Written then);

  PinnedBase& actor_;
  LogServices& services_;
  const std::function<void(std::function<void()>)> soon_;
  BudgetShare memory_;
  std::map<std::string, std::vector<Written>> creating_;
};

}  // namespace braid
