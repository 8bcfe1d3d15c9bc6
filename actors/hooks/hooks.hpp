// Braid, Apache-2.0.
//
// What a loop has to call: the hooks and parts of its extensions, and the broker's own check. Messages meet them at a
// Gate. `LoopServices` points here only where there is something to call, so what is absent costs one look at a null.
#pragma once

#include <braid/policies.hpp>
#include <list>
#include <set>

#include "actors/core/services.hpp"
#include "actors/hooks/extension.hpp"
#include "actors/hooks/message.hpp"
#include "model/fifo.hpp"

namespace braid {

class Hooks {
 public:
  /// For a hook or a source that answers later.
  static constexpr std::int64_t kAnswerWithinMs = 5000;

  static Hooks& of(LoopServices& services);
  explicit Hooks(LoopServices& services);
  ~Hooks();
  Loop& loop() const { return services_.loop; }

  // From the node, before the loop runs.
  void set_extensions(ExtensionList extensions);
  std::function<Destinations(const HookedMessage&)> find_destinations;
  std::function<std::string(const HookedMessage&)> find_name = [](const HookedMessage& it) {
    return std::string(it.topic());
  };
  /// Stores a refused message as a dead letter. `done` gets an error only if the message should be sent again.
  std::function<void(const HookedMessage&, ext::Done done)> keep_refused;
  std::function<void()> store_hooks_changed = [] {};
  /// Restarts an extension on all loops, with its code loaded again if `reloads`. `done` runs on any thread, and gets
  /// the reason if the extension does not run as it was asked to.
  using Restarted = std::function<void(std::optional<std::string> failure)>;
  std::function<void(Extension&, bool reloads, Restarted done)> restart;

  const ExtensionList& extensions() const { return extensions_; }

  /// These at any time, also from within a hook. They are called in the order of their extensions. An empty function
  /// takes all of that kind and owner away.
  using MessageHook = std::function<ext::Verdict(ext::Message&)>;
  void add_before_store(Extension& owner, MessageHook hook);
  void add_before_delivery(Extension& owner, MessageHook hook);
  void add_listener(Extension& owner, std::function<void(const ext::Event&)> hook);
  /// Its instance on this loop ends.
  void remove(const Extension& owner);
  /// A new instance has started. Until now, messages have met the hooks of the one before as if they had failed.
  void finish_replacing(const Extension& owner);

  /// The broker's own hook before storing, in the place of the one before: behind all of extensions, once for a
  /// message however many keys that has, and also for what extensions send. When it throws or does not answer, the
  /// message is refused. `wants`: by its whole name, whether batches for a topic have to be opened for it.
  void set_own_check(std::function<ext::Verdict(HookedMessage&)> check,
                     std::function<bool(std::string_view topic)> wants = {});
  bool has_own_check() const { return has_own_check_; }
  bool looks_at(std::string_view whole_topic) const;

  template <class Function>
  struct Hook {
    Extension* owner;
    std::function<Function> call;
    std::uint64_t rank = 0;
    bool is_removed = false;  ///< it may be running, so it goes later
  };
  std::vector<Hook<void(const ext::Credentials&, ext::Host::Vouch)>> sources;
  std::vector<Hook<std::optional<std::size_t>(const ext::Choice&)>> strategies;
  std::vector<Hook<void(const ext::ActorEvent&)>> observers;
  struct QueuePolicy {
    Extension* owner;
    ext::QueuePolicy policy;
  };
  std::vector<QueuePolicy> queue_policies;

  /// All is withheld until the extension runs again, and not for what it is: what is stored has to stay so.
  bool withholds_all() const;
  void tell(const ext::Event& event);
  bool has_listeners() const { return !listeners_.empty(); }
  void tell_observers(const ext::ActorEvent& event);
  std::optional<std::size_t> choose_member(const ext::Choice& choice);
  /// `done` runs once, in a later turn; without an identity when no source knows that user, or answers.
  void authenticate(const ext::Credentials& said, ext::Host::Vouch done, std::size_t first = 0);

  /// These two from any thread. Null when no extension has one.
  Extension* assignor() const;
  /// False: it has failed, and the assignment is of no use.
  bool assign(ext::Assignment& assignment) const;

 private:
  friend class Gate;
  /// By rank. Without a function its instance has ended.
  using MessageHooks = std::list<Hook<ext::Verdict(ext::Message&)>>;
  static constexpr std::uint64_t kRankOfOwnCheck = std::uint64_t{1} << 63;
  /// Of a turn of the loop, for all hooks on messages together.
  static constexpr std::int64_t kSliceUs = 3000;

  template <class Function>
  void add(std::list<Hook<Function>>& to, Extension& owner, std::function<Function> call);
  /// Brings the pointers of `LoopServices` up to date.
  void show_presence();

  // For gates.
  bool is_slice_over() const { return spent_us_ >= kSliceUs && turn_ == turn_began_us; }
  void spend(std::int64_t took_us);
  /// It goes on in a later turn, behind those that were due before.
  void make_due(std::shared_ptr<Gate> gate);
  void serve_due();

  LoopServices& services_;
  ExtensionList extensions_;
  MessageHooks before_store_, before_delivery_;
  std::list<Hook<void(const ext::Event&)>> listeners_;
  std::uint64_t last_hook_ = 0;
  Extension own_;
  bool has_own_check_ = false;
  std::function<bool(std::string_view)> own_check_wants_;

  std::set<std::shared_ptr<Gate>> busy_;  ///< with messages or holds
  Fifo<std::shared_ptr<Gate>> due_;
  bool is_serving_posted_ = false;
  std::int64_t turn_ = 0, spent_us_ = 0;
  BudgetShare waiting_memory_;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace braid
