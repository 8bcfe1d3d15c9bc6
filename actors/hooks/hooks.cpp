// Braid, Apache-2.0.
#include "actors/hooks/hooks.hpp"

#include <stdexcept>

namespace braid {
namespace {

using ext::Verdict;

/// Its connection may end before the message is judged.
class RememberedClient final : public ext::Client {
 public:
  explicit RememberedClient(const ext::Client& client)
      : protocol_(client.protocol()),
        id_(client.id()),
        user_(client.user()),
        tenant_(client.tenant()),
        address_(client.address()),
        roles_(client.roles()) {}

  std::string_view protocol() const override { return protocol_; }
  std::string_view id() const override { return id_; }
  std::string_view user() const override { return user_; }
  std::string_view tenant() const override { return tenant_; }
  std::string_view address() const override { return address_; }
  std::vector<std::string> roles() const override { return roles_; }

 private:
  const std::string protocol_, id_, user_, tenant_, address_;
  const std::vector<std::string> roles_;
};

Verdict without_answer(const Extension& failed) {
  return failed.fails_closed ? Verdict::refuse : Verdict::pass;
}

Verdict counted(Extension& by, Verdict verdict) {
  ++(verdict == Verdict::drop ? by.dropped : by.refused);
  return verdict;
}

}  // namespace

// -- messages that wait -----------------------------------------------------------------------------------------------

/// A copy that owns all that it shows.
class HookedMessage::Waiting final : public ext::Postponed {
 public:
  explicit Waiting(const HookedMessage& of) : client_(of.client_), copy(client_, own(of.parts_)), hooks_(*of.storing_) {
    if (of.changes_) copy.changes() = *of.changes_;
    copy.storing_ = &hooks_;
  }
  virtual ~Waiting() = default;

  ext::Message& message() override { return copy; }
  void answer(Verdict verdict) override {
    if (verdict == Verdict::later) throw std::logic_error("a postponed message is answered with 'later'");
    hooks_.services_.loop.post([&hooks = hooks_, of = number, verdict] { hooks.resume(of, verdict); });
  }
  std::size_t bytes() const { return bytes_.size(); }

 private:
  Parts own(Parts parts) {
    const auto views = {&parts.topic, &parts.key, &parts.value, &parts.headers.encoded, &parts.exchange, &parts.queue};
    for (const std::string_view* each : views) bytes_ += *each;
    std::size_t at = 0;
    for (std::string_view* each : views) at += (*each = std::string_view(bytes_).substr(at, each->size())).size();
    return parts;
  }

  const RememberedClient client_;
  std::string bytes_;

 public:
  HookedMessage copy;
  std::uint64_t number = 0;
  std::size_t hook = 0;
  TimerId deadline;
  Judged judged;

 private:
  Hooks& hooks_;
};

std::shared_ptr<ext::Postponed> HookedMessage::postpone() {
  if (!storing_) throw std::logic_error("postpone is for a message that is not stored yet");
  if (waiting_) return waiting_;
  waiting_ = std::make_shared<Waiting>(*this);
  waiting_->number = ++storing_->last_waiting_;
  return waiting_;
}

void HookedMessage::when_judged(Judged judged) {
  waiting_->judged = std::move(judged);
}

void Hooks::await(std::size_t hook, const std::shared_ptr<Waiting>& waiting) {
  waiting->hook = hook;
  waiting->deadline = services_.loop.after(kAnswerWithinMs, [this, of = waiting->number] { resume(of, std::nullopt); });
  waiting_.emplace(waiting->number, waiting);
  waiting_memory_.set(waiting_memory_.bytes() + waiting->bytes());
}

void Hooks::resume(std::uint64_t number, std::optional<Verdict> answer) {
  const auto taken = waiting_.extract(number);
  if (!taken) return;
  Waiting& waiting = *taken.mapped();
  services_.loop.cancel(waiting.deadline);
  waiting_memory_.set(waiting_memory_.bytes() - waiting.bytes());
  Extension& owner = *before_store_[waiting.hook].owner;
  if (!answer) owner.note_slow("has not answered for a postponed message");
  Verdict verdict = answer.value_or(without_answer(owner));
  waiting.copy.waiting_.reset();
  verdict = verdict == Verdict::pass ? judge_from(waiting.hook + 1, waiting.copy) : counted(owner, verdict);
  HookedMessage::Judged judged = std::exchange(waiting.judged, nullptr);
  verdict == Verdict::later ? waiting.copy.when_judged(std::move(judged)) : judged(verdict, waiting.copy);
}

// -- hooks ------------------------------------------------------------------------------------------------------------

Hooks::Hooks(LoopServices& services, const ExtensionList& extensions)
    : services_(services), extensions_(extensions), waiting_memory_(services.budget) {
  services_.hooks = this;
}

void Hooks::add_before_store(MessageHook hook) {
  before_store_.push_back(std::move(hook));
  services_.store_hooks = this;
}

void Hooks::add_before_delivery(MessageHook hook) {
  before_delivery_.push_back(std::move(hook));
  services_.delivery_hooks = this;
}

/// Sessions may end behind it, and messages that wait know their hook by its place.
void Hooks::remove(const Extension& owner) {
  for (auto* hooks : {&before_store_, &before_delivery_})
    for (MessageHook& each : *hooks)
      if (each.owner == &owner) each.call = [verdict = without_answer(owner)](ext::Message&) { return verdict; };
  const auto is_its = [&](const auto& each) { return each.owner == &owner; };
  std::erase_if(listeners, is_its);
  std::erase_if(sources, is_its);
  std::erase_if(strategies, is_its);
}

Verdict Hooks::judge_from(std::size_t first, HookedMessage& message) {
  message.storing_ = this;
  for (std::size_t i = first; i < before_store_.size(); ++i) {
    Extension& owner = *before_store_[i].owner;
    Verdict verdict = Verdict::pass;
    const auto judge = [&] {
      verdict = before_store_[i].call(message);
      if (verdict == Verdict::later && !message.waiting_) throw std::logic_error("'later' without Message::postpone");
    };
    if (!owner.call(services_.loop, judge, message.bytes())) verdict = without_answer(owner);
    if (verdict == Verdict::later) return await(i, message.waiting_), verdict;
    message.waiting_.reset();
    if (verdict != Verdict::pass) return counted(owner, verdict);
  }
  return Verdict::pass;
}

bool Hooks::before_delivery(HookedMessage& message) {
  for (const auto& [owner, call] : before_delivery_) {
    Verdict verdict = Verdict::pass;
    const auto judge = [&, &hook = call] {
      if ((verdict = hook(message)) == Verdict::later) throw std::logic_error("'later' before a delivery");
    };
    if (!owner->call(services_.loop, judge, message.bytes())) verdict = without_answer(*owner);
    if (verdict != Verdict::pass) return counted(*owner, Verdict::drop), false;
  }
  return true;
}

bool Hooks::withholds_all() const {
  return std::ranges::any_of(before_delivery_,
                             [](const auto& each) { return each.owner->fails_closed && each.owner->is_stopped(); });
}

void Hooks::tell(const ext::Event& event) {
  for (const auto& each : listeners) each.owner->call(services_.loop, [&] { each.call(event); });
}

// -- parts ------------------------------------------------------------------------------------------------------------

std::optional<std::size_t> Hooks::choose_member(const ext::Choice& choice) {
  std::optional<std::size_t> chosen;
  for (const auto& each : strategies) {
    const auto choose = [&] { chosen = each.call(choice); };
    if (each.owner->call(services_.loop, choose, choice.value.size()) && chosen) return chosen;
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
    if (each->assign) return each.get();
  return nullptr;
}

bool Hooks::assign(ext::Assignment& assignment) const {
  Extension& owner = *assignor();
  const std::vector<ext::Assignment::Partition> asked = assignment.partitions;
  return owner.attempt([&] {
    owner.assign(assignment);
    const auto is_answer = [](const auto& question, const auto& answer) {
      return answer.index == question.index && answer.topic == question.topic &&
             std::ranges::binary_search(question.readers, answer.member);
    };
    if (!std::ranges::equal(asked, assignment.partitions, is_answer))
      throw std::logic_error("its assignor has changed the list of partitions, or chosen a member that is no reader");
  });
}

}  // namespace braid
