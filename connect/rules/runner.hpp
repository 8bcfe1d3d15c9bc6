// Braid, Apache-2.0.
//
// The rules of one loop. A message is judged in its hook, at once; it waits, with those of its client behind it, while
// the rules are not read yet, and while another thread works on it. An event cannot wait, so it is written down.
#pragma once

#include <deque>

#include <braid/built_in.hpp>
#include "connect/rules/plan.hpp"

namespace braid::connect::ruling {

class Runner {
 public:
  Runner(ext::Host& host, std::shared_ptr<Shelf> shelf);

 private:
  struct Waiting;
  using WaitingRef = std::shared_ptr<Waiting>;
  struct KeptEvent {
    Written written;
    std::string_view name;  ///< of its kind
    std::int64_t at_us, bytes;
    ext::Lease order;
  };

  void take_changes(std::span<const ext::Record> changes, bool is_current);
  void compile_if_changed();
  void put_in_force(std::shared_ptr<const Book> book);
  void set_hooks(bool of_messages, bool of_events);

  ext::Verdict judge(ext::Message& message, WaitingRef waiting);
  void hear(const ext::Event& event);
  /// Returns false, and does nothing, if the event needs more work than the loop may do.
  bool judge_event(const Subject& subject, std::string_view name, const ext::Lease& order);
  void judge_event_elsewhere(Written written, std::int64_t bytes, const ext::Lease& order);
  std::int64_t event_bytes_elsewhere_ = 0;
  void keep_event(Written written, std::string_view name, std::int64_t bytes, const ext::Lease& order);
  void drop_first_event();
  void drop_old_events();
  WaitingRef postpone(ext::Message& message);
  void answer(const WaitingRef& waiting, ext::Verdict verdict);
  void judge_waiting();
  void judge_elsewhere(const std::shared_ptr<Written>& written, const WaitingRef& waiting);

  /// `message` is null for an event, whose `order` is kept until the outputs are stored.
  ext::Verdict carry_out(Plan& plan, ext::Message* message, const ext::Lease& order = {});
  /// Counts the failures, too.
  ext::Verdict verdict_of(const Plan& plan, ext::Message* message);
  using Sent = std::function<void(const ext::Status&, bool would_fail_again)>;
  void send(const Entry& entry, Deed& deed, Sent sent);

  ext::Host& host_;
  const std::shared_ptr<Shelf> shelf_;
  Workshop workshop_;

  using Changes = std::vector<std::pair<std::string, std::string>>;  ///< names, and what is stored; empty: it has gone
  Changes changes_;
  /// With the changes before those. Only the thread that compiles touches them.
  const std::shared_ptr<Entries> stored_ = std::make_shared<Entries>();
  std::int64_t generation_ = 0;
  bool is_current_ = false, is_compiling_ = false;
  std::shared_ptr<const Book> book_;  ///< null until the state is read
  bool hooks_messages_ = false, hooks_events_ = false;
  std::deque<WaitingRef> waiting_;  ///< for the first book
  std::deque<KeptEvent> events_;    ///< likewise
  std::int64_t event_bytes_ = 0;
  bool is_aging_ = false;  ///< they go in time, also when no other comes
};

}  // namespace braid::connect::ruling
