// Braid, Apache-2.0.
//
// Puts the retained messages of a link's other side into the retained store, without delivering them: subscribers get
// the message itself as a record or as a live message. It works on one frame at a time.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/access/mqtt_access.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/links/connection.hpp"
#include "actors/routing/link_mark.hpp"

namespace braid::links {

/// It is a part of its connection's actor.
class RetainedReceiver {
 public:
  explicit RetainedReceiver(Connection& connection);

  void tick();
  /// These two return false for what is not meant for a receiver of retained messages.
  bool take(const Frame& frame);
  bool note_stored(const MessagesStored& message);

 private:
  using Work = std::variant<RetainedSums, RetainedBatch, RetainedWithdrawn>;

  void begin_next();
  void finish();

  /// Reads what this side has of the sender, page by page, for sums or for withdrawals.
  void list_own(const Bytes& position);
  void take_own(const RetainedFound& found);
  void answer_sums();

  void open_batch(const RetainedBatch& frame);
  /// Returns the name under which this side's user retains the message, or nothing if there is none.
  std::optional<std::string> name_here(const std::string& target, std::string_view name) const;
  /// Returns the whole name if the ACLs allow it.
  std::optional<std::string> allowed(std::string_view name);
  void judge(const std::string& name, const std::shared_ptr<const Publication>& message, const LinkMark& mark);
  void count_judged();
  void add(const Publication& message, const LinkMark& mark);
  /// `then` runs when what was added is stored, or has failed.
  void store(std::function<void()> then);

  Connection& connection_;
  mqtt::Access access_;
  const CallerView client_;
  const std::shared_ptr<Gate> gate_;
  const std::uint64_t source_, peer_;
  std::deque<Work> waiting_;  ///< The first is under way.
  std::vector<std::uint64_t> offers_;
  BatchBuilder builder_;
  std::string flags_;
  std::size_t at_gate_ = 0;
  std::uint64_t last_token_;
  std::function<void()> when_stored_;
  bool has_missed_ = false;  ///< Something has failed, which another comparison makes up for.
  std::optional<std::uint64_t>
      denied_under_;  ///< The version of the rights and topics under which something was denied.
  Timer retry_;
};

}  // namespace braid::links
