// Braid, Apache-2.0.
#include "actors/hooks/hooks.hpp"

#include <stdexcept>

#include "actors/hooks/gate.hpp"

namespace braid {

Hooks& Hooks::of(LoopServices& services) {
  if (!services.all_hooks) services.all_hooks = std::make_shared<Hooks>(services);
  return *services.all_hooks;
}

Hooks::Hooks(LoopServices& services) : services_(services), waiting_memory_(services.budget) {
  own_.name = "broker";
  own_.is_the_brokers = true;
  auto code = std::make_shared<ExtensionCode>();
  code->fails_closed = code->goes_on_when_slow = true;
  own_.install(std::move(code));
}

/// What waits at a gate may own it.
Hooks::~Hooks() {
  for (const auto& gate : busy_) gate->when_free(nullptr);
}

void Hooks::set_extensions(ExtensionList extensions) {
  extensions_ = std::move(extensions);
  services_.hooks = this;
}

// -- who wants to see messages and events -----------------------------------------------------------------------------

template <class Function>
void Hooks::add(std::list<Hook<Function>>& to, Extension& owner, std::function<Function> call) {
  if (call) {
    const auto place = std::ranges::find(extensions_, &owner, &std::shared_ptr<Extension>::get) - extensions_.begin();
    const std::uint64_t rank =
        (&owner == &own_ ? kRankOfOwnCheck : static_cast<std::uint64_t>(place) << 48) + ++last_hook_;
    to.insert(std::ranges::upper_bound(to, rank, {}, &Hook<Function>::rank), {&owner, std::move(call), rank});
    return show_presence();
  }
  for (Hook<Function>& each : to) each.is_removed |= each.owner == &owner;
  // Not now: it may be running, and postpone its message, which nothing may overtake.
  loop().post([this, &to] {
    to.remove_if([](const Hook<Function>& each) { return each.is_removed; });
    show_presence();
  });
}

void Hooks::add_before_store(Extension& owner, MessageHook hook) {
  add(before_store_, owner, std::move(hook));
}

void Hooks::add_before_delivery(Extension& owner, MessageHook hook) {
  add(before_delivery_, owner, std::move(hook));
}

void Hooks::add_listener(Extension& owner, std::function<void(const ext::Event&)> hook) {
  add(listeners_, owner, std::move(hook));
}

void Hooks::set_own_check(std::function<ext::Verdict(HookedMessage&)> check,
                          std::function<bool(std::string_view)> wants) {
  if (std::exchange(has_own_check_, check != nullptr)) add_before_store(own_, nullptr);
  own_check_wants_ = std::move(wants);
  if (check)
    add_before_store(own_,
                     [check = std::move(check)](ext::Message& it) { return check(static_cast<HookedMessage&>(it)); });
}

bool Hooks::looks_at(std::string_view whole_topic) const {
  return std::ranges::any_of(before_store_, [&](const auto& each) {
    return !each.is_removed && (each.owner != &own_ || !own_check_wants_ || own_check_wants_(whole_topic));
  });
}

/// Sessions may end behind it, and their messages fare as if it had failed.
void Hooks::remove(const Extension& owner) {
  for (MessageHooks* hooks : {&before_store_, &before_delivery_}) {
    bool has_placeholder = false;
    for (auto& each : *hooks) {
      if (each.owner != &owner) continue;
      each.call = nullptr;
      if (!each.is_removed) each.is_removed = std::exchange(has_placeholder, true);
    }
  }
  const auto is_its = [&](const auto& each) { return each.owner == &owner; };
  listeners_.remove_if(is_its);
  std::erase_if(sources, is_its);
  std::erase_if(strategies, is_its);
  std::erase_if(observers, is_its);
  std::erase_if(queue_policies, is_its);
}

void Hooks::finish_replacing(const Extension& owner) {
  for (MessageHooks* hooks : {&before_store_, &before_delivery_})
    hooks->remove_if([&](const auto& each) { return each.owner == &owner && !each.call; });
  const auto place = [this](const auto& each) {
    return std::ranges::find(extensions_, each.owner, &std::shared_ptr<Extension>::get) - extensions_.begin();
  };
  std::ranges::stable_sort(sources, {}, place);
  std::ranges::stable_sort(strategies, {}, place);
  std::ranges::stable_sort(queue_policies, {}, place);
  show_presence();
}

void Hooks::show_presence() {
  const auto present = [this](const MessageHooks& hooks, const Hooks* so_far) {
    const bool has_any = !std::ranges::all_of(hooks, [](const auto& each) { return each.is_removed; });
    return has_any || (so_far && !busy_.empty()) ? this : nullptr;
  };
  services_.delivery_hooks = present(before_delivery_, services_.delivery_hooks);
  Hooks* const now = present(before_store_, services_.store_hooks);
  if (std::exchange(services_.store_hooks, now) != now) store_hooks_changed();
}

bool Hooks::withholds_all() const {
  return std::ranges::any_of(before_delivery_, [](const auto& each) {
    return !each.is_removed && each.owner->code().fails_closed && each.owner->is_stopped();
  });
}

void Hooks::tell(const ext::Event& event) {
  const std::uint32_t known_since = event.kind == ext::Event::Kind::unsubscribed ? 2 : 1;
  for (const auto& each : listeners_)
    if (!each.is_removed && each.owner->code().version >= known_since)
      each.owner->call(loop(), [&] { each.call(event); });
}

void Hooks::tell_observers(const ext::ActorEvent& event) {
  for (const auto& each : observers) each.owner->call(loop(), [&] { each.call(event); });
}

// -- the loop's time --------------------------------------------------------------------------------------------------

void Hooks::spend(std::int64_t took_us) {
  if (std::exchange(turn_, turn_began_us) != turn_began_us) spent_us_ = 0;
  spent_us_ += took_us;
}

void Hooks::make_due(std::shared_ptr<Gate> gate) {
  if (gate) due_.push_back(std::move(gate));
  if (!std::exchange(is_serving_posted_, true)) loop().post([this] { serve_due(); });
}

void Hooks::serve_due() {
  is_serving_posted_ = false;
  spent_us_ = 0;
  for (std::size_t left = due_.size(); left > 0 && !is_slice_over(); --left) due_.pop_front()->go_on();
  if (!due_.empty()) make_due(nullptr);
}

// -- parts ------------------------------------------------------------------------------------------------------------

std::optional<std::size_t> Hooks::choose_member(const ext::Choice& choice) {
  std::optional<std::size_t> chosen;
  for (const auto& each : strategies) {
    const auto choose = [&] { chosen = each.call(choice); };
    if (each.owner->call(services_.loop, choose) && chosen) return chosen;
  }
  return std::nullopt;
}

void Hooks::authenticate(const ext::Credentials& said, ext::Host::Vouch done, std::size_t first) {
  Loop& loop = services_.loop;
  if (first >= sources.size()) return loop.post([done] { done(std::nullopt); });
  const auto is_open = std::make_shared<bool>(true);
  const auto go_on = [=, this](const std::optional<ext::Identity>& identity) {
    if (std::exchange(*is_open, false)) identity ? done(identity) : authenticate(said, done, first + 1);
  };
  const TimerId deadline = loop.after(kAnswerWithinMs, [go_on] { go_on(std::nullopt); });
  const auto answer = [&loop, go_on, deadline](std::optional<ext::Identity> identity) {
    loop.cancel(deadline);
    loop.post([go_on, identity] { go_on(identity); });
  };
  if (!sources[first].owner->call(loop, [&] { sources[first].call(said, answer); })) answer(std::nullopt);
}

Extension* Hooks::assignor() const {
  for (const auto& each : extensions_)
    if (each->code().assign) return each.get();
  return nullptr;
}

bool Hooks::assign(ext::Assignment& assignment) const {
  Extension& owner = *assignor();
  const std::vector<ext::Assignment::Partition> asked = assignment.partitions;
  return owner.attempt([&] {
    owner.code().assign(assignment);
    const auto is_answer = [](const auto& question, const auto& answer) {
      return answer.index == question.index && answer.topic == question.topic &&
             std::ranges::binary_search(question.readers, answer.member);
    };
    if (!std::ranges::equal(asked, assignment.partitions, is_answer))
      throw std::logic_error("its assignor changed the list of partitions, or chose a member that is not subscribed");
  });
}

}  // namespace braid
