// Braid, Apache-2.0.
//
// The rules of one loop. A message is judged in its hook, at once; it waits, with those of its client behind it, while
// the rules are not read yet, and while another thread works on it.
#pragma once

#include <deque>

#include "connect/rules/plan.hpp"

namespace braid::connect::ruling {

class Runner {
 public:
  Runner(ext::Host& host, std::shared_ptr<Shelf> shelf);

 private:
  struct Waiting;
  using WaitingRef = std::shared_ptr<Waiting>;

  void take_changes(std::span<const ext::Record> changes, bool is_current);
  void compile_if_changed();
  void put_in_force(std::shared_ptr<const Book> book);
  void set_hooks(bool of_messages, bool of_events);

  ext::Verdict judge(ext::Message& message, WaitingRef waiting);
  void hear(const ext::Event& event);
  WaitingRef postpone(ext::Message& message);
  void answer(const WaitingRef& waiting, ext::Verdict verdict);
  void judge_waiting();
  void judge_elsewhere(const std::shared_ptr<Written>& written, const WaitingRef& waiting);

  /// `message` is null for an event.
  ext::Verdict carry_out(Plan& plan, ext::Message* message);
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
};

}  // namespace braid::connect::ruling
