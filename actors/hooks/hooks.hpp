// Braid, Apache-2.0.
//
// The one place where the broker calls extensions, whatever the protocol. One for each loop of a node that has any;
// `LoopServices` points to it only where there is something to call, so that what is absent costs one look at a null.
#pragma once

#include "actors/core/services.hpp"
#include "actors/hooks/extension.hpp"
#include "actors/hooks/message.hpp"

namespace braid {

class Hooks {
 public:
  /// For a hook or a source that answers later.
  static constexpr std::int64_t kAnswerWithinMs = 5000;

  /// Both outlive it.
  Hooks(LoopServices& services, const ExtensionList& extensions);
  const ExtensionList& extensions() const { return extensions_; }

  template <class Function>
  struct Hook {
    Extension* owner;
    std::function<Function> call;
  };
  using MessageHook = Hook<ext::Verdict(ext::Message&)>;
  void add_before_store(MessageHook hook);
  void add_before_delivery(MessageHook hook);
  std::vector<Hook<void(const ext::Event&)>> listeners;
  std::vector<Hook<void(const ext::Credentials&, ext::Host::Vouch)>> sources;
  std::vector<Hook<std::optional<std::size_t>(const ext::Choice&)>> strategies;
  /// Its instance on this loop ends.
  void remove(const Extension& owner);

  /// Behind `later` the caller says HookedMessage::when_judged.
  ext::Verdict before_store(HookedMessage& message) { return judge_from(0, message); }
  /// False: that reader does not get it.
  bool before_delivery(HookedMessage& message);
  /// All is withheld until the next start, and not for what it is: what is stored has to stay so.
  bool withholds_all() const;
  void tell(const ext::Event& event);
  std::optional<std::size_t> choose_member(const ext::Choice& choice);
  /// `done` runs once, in a later turn; without an identity when no source knows that user, or answers.
  void authenticate(const ext::Credentials& said, ext::Host::Vouch done, std::size_t first = 0);

  /// These two from any thread. Null when no extension has one.
  Extension* assignor() const;
  /// False: it has failed, and the assignment is of no use.
  bool assign(ext::Assignment& assignment) const;

 private:
  friend class HookedMessage;
  using Waiting = HookedMessage::Waiting;
  ext::Verdict judge_from(std::size_t first, HookedMessage& message);
  void await(std::size_t hook, const std::shared_ptr<Waiting>& waiting);
  void resume(std::uint64_t number, std::optional<ext::Verdict> verdict);

  LoopServices& services_;
  const ExtensionList& extensions_;
  std::vector<MessageHook> before_store_, before_delivery_;
  std::map<std::uint64_t, std::shared_ptr<Waiting>> waiting_;
  std::uint64_t last_waiting_ = 0;
  BudgetShare waiting_memory_;
};

}  // namespace braid
