// Braid, Apache-2.0.
//
// What becomes of a message for a topic that asks for schemas: in the hook, where its publisher still waits, and in a
// batch that comes by another way.
#include "actors/registry/checker.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

using Action = SchemaChecks::Action;

/// Only what is known to be wrong is dropped, and not what has come while its schema was missing.
Action action_for(const Topic& topic, const schemas::Reading& failed) {
  const Action action = topic.settings.schemas.action;
  return action == Action::drop && failed.is != schemas::Reading::Is::mismatch ? Action::refuse : action;
}

std::optional<std::string_view> unless_null(std::string_view bytes) {
  return bytes.data() ? std::optional(bytes) : std::nullopt;
}

schemas::Question check_of(const Topic& topic, std::optional<std::string_view> key,
                           std::optional<std::string_view> value) {
  return {schemas::Question::Is::check, topic.name, topic.settings.schemas, key, value};
}

/// The reason for a mismatch can quote the message, so only its sender is told.
void log_failure(const Topic& topic, const schemas::Reading& failed) {
  BRAID_LOG_LIMITED(
      info, "schemas", {{"topic", topic.name}}, "a message is not stored: {}",
      failed.is == schemas::Reading::Is::mismatch ? "it does not match its schema" : std::string_view(failed.reason));
}

const HookedMessage& hooked(const ext::Message& message) {
  return static_cast<const HookedMessage&>(message);
}

/// A partition refuses writes to a mirror too, but a message that waits in a queue first would be acknowledged by then.
TopicRef find_mirrored(const LogServices& services, std::string_view name) {
  TopicRef topic = services.directory.find(name);
  return topic && !topic->settings.mirror.empty() ? topic : nullptr;
}

}  // namespace

TopicRef SchemaChecker::find_asking(std::string_view name) const {
  TopicRef topic = services_.directory.find(name);
  return topic && topic->settings.schemas.any() && !topic->internal ? topic : nullptr;
}

void SchemaChecker::follow_topics() {
  const auto note = [this](const TopicRef& topic, bool is_there) {
    const bool had_any = !asking_.empty();
    const bool is_checked = topic->settings.schemas.any() || !topic->settings.mirror.empty();
    is_there&& is_checked ? void(asking_.insert(topic->id)) : void(asking_.erase(topic->id));
    if (had_any == !asking_.empty()) return;
    if (had_any) return Hooks::of(services_).set_own_check(nullptr);
    Hooks::of(services_).set_own_check(
        [this](HookedMessage& message) { return judge(message); },
        [this](std::string_view name) { return find_asking(name) || find_mirrored(services_, name); });
  };
  services_.directory.for_each([&](const TopicRef& topic) { note(topic, true); });
  services_.directory.on_change(guard([note](const DirectoryChange& change) {
    for (const TopicRef& topic : change.removed) note(topic, false);
    for (const TopicRef& topic : change.upserted) note(topic, true);
  }));
}

// -- in the hook ------------------------------------------------------------------------------------------------------

ext::Verdict SchemaChecker::judge(HookedMessage& message) {
  for (const std::string& name : message.destinations().topics)
    if (const TopicRef topic = find_mirrored(services_, name)) {
      message.set_reason("the topic is read-only until the mirror '" + topic->settings.mirror + "' is promoted");
      // This refusal will pass, so a sender that can try again must not get an acknowledgement.
      if (message.parts().feedback == Feedback::refusals) return ext::Verdict::refuse;
      if (message.is_will()) return ext::Verdict::pass;
      message.hold()({ext::Status::Code::unavailable, std::string(message.reason())});
      return ext::Verdict::drop;
    }
  if (message.is_trial() && !message.value().data()) return ext::Verdict::pass;
  if (message.is_retained() && message.value().empty()) return ext::Verdict::pass;
  // AMQP's get to a topic through a queue, behind which they are sifted. Other queues may want them, so here they are
  // only refused.
  const bool is_queued = message.parts().named == HookedMessage::Named::by_routing_key;
  std::vector<TopicRef> topics;
  for (const std::string& name : message.destinations().topics)
    if (TopicRef topic = find_asking(name); topic && (!is_queued || topic->settings.schemas.action == Action::refuse))
      topics.push_back(std::move(topic));
  return judge_for(std::move(topics), is_queued, message, nullptr);
}

/// `postponed`: null while it is in the hook.
ext::Verdict SchemaChecker::judge_for(std::vector<TopicRef> topics, bool is_queued, ext::Message& message,
                                      std::shared_ptr<ext::Postponed> postponed, bool has_caught_up) {
  const auto verdict_by = [this, is_queued, has_caught_up](const TopicRef& topic, std::vector<TopicRef> others,
                                                           const schemas::Reading& reading, ext::Message& it,
                                                           const std::shared_ptr<ext::Postponed>& waiting) {
    if (reading.is != schemas::Reading::Is::fits && !services_.shard_life.is_here() && !has_caught_up) {
      others.push_back(topic);
      return judge_after_catching_up(std::move(others), is_queued, it, waiting);
    }
    if (reading.is != schemas::Reading::Is::fits) return act(*topic, reading, it, waiting);
    if (!is_queued && !hooked(it).is_trial()) ++services_.metrics.schema_passed;
    return ext::Verdict::pass;
  };
  while (!topics.empty()) {
    const TopicRef topic = std::move(topics.back());
    topics.pop_back();
    const schemas::Question question = check_of(*topic, unless_null(message.key()), unless_null(message.value()));
    if (const auto reading = read_now(question)) {
      if (const ext::Verdict verdict = verdict_by(topic, topics, *reading, message, postponed);
          verdict != ext::Verdict::pass)
        return verdict;
      continue;
    }
    if (!postponed) postponed = message.postpone();
    read_later(question, [=, this](const schemas::Reading& reading) {
      ext::Verdict verdict = verdict_by(topic, topics, reading, postponed->message(), postponed);
      if (verdict == ext::Verdict::pass)
        verdict = judge_for(topics, is_queued, postponed->message(), postponed, has_caught_up);
      if (verdict != ext::Verdict::later) postponed->answer(verdict);
    });
    return ext::Verdict::later;
  }
  return ext::Verdict::pass;
}

ext::Verdict SchemaChecker::judge_after_catching_up(std::vector<TopicRef> topics, bool is_queued, ext::Message& message,
                                                    std::shared_ptr<ext::Postponed> postponed) {
  if (!postponed) postponed = message.postpone();
  const auto judge_again = [=, this](bool is_current) {
    if (!is_current)
      postponed->message().hold()({ext::Status::Code::unavailable, "this node may not have the newest schemas"});
    const ext::Verdict verdict =
        is_current ? judge_for(topics, is_queued, postponed->message(), postponed, true) : ext::Verdict::drop;
    if (verdict != ext::Verdict::later) postponed->answer(verdict);
  };
  // The catalog comes first, because the registry's topic may be new.
  services_.read_catalog(guard([this, judge_again](bool is_current) {
    if (!is_current) return judge_again(false);
    ask(
        this, registry_, AskRegistry{},
        [judge_again](const RegistryAnswered& answered) { judge_again(!answered.reply); },
        [judge_again](const caf::error&) { judge_again(false); });
  }));
  return ext::Verdict::later;
}

ext::Verdict SchemaChecker::act(const Topic& topic, const schemas::Reading& reading, ext::Message& message,
                                std::shared_ptr<ext::Postponed> postponed) {
  const Action action = action_for(topic, reading);
  if (hooked(message).is_trial()) {
    message.set_reason((action == Action::dead_letter ? "it becomes a dead letter: " : "") + reading.reason);
    return action == Action::refuse ? ext::Verdict::refuse : ext::Verdict::drop;
  }
  log_failure(topic, reading);
  // Its schema may have been registered with this node's successor, and its publisher would not send it again.
  const bool is_in_doubt =
      services_.is_replicated() && services_.shard_life.is_here() && message.qos() > 0 && !message.is_will();
  if (action == Action::drop) {
    if (is_in_doubt) confirm_lead(message.hold());
    return ++services_.metrics.schema_dropped, ext::Verdict::drop;
  }
  if (action == Action::refuse && is_in_doubt) {
    if (!postponed) postponed = message.postpone();
    confirm_lead(guard([this, postponed, reason = reading.reason](const ext::Status& leads) {
      if (!leads) postponed->message().hold()(leads);
      postponed->answer(leads ? refuse(reason, postponed->message()) : ext::Verdict::drop);
    }));
    return ext::Verdict::later;
  }
  // A will may never be published, so its sender is told if that is possible.
  if (action == Action::refuse || (message.is_will() && hooked(message).parts().feedback == Feedback::refusals))
    return refuse(reading.reason, message);
  DeadLetterWriter::Record letter{
      unless_null(message.key()), unless_null(message.value()), {}, reading.reason, message.client().user()};
  for (const ext::Header& each : message.headers()) letter.headers.push_back({each.name, each.value});
  dead_letters_->keep_mismatch(
      topic, std::move(letter), [held = message.hold()](Errc error, const std::string& why_not) {
        held({error == Errc::none ? ext::Status::Code::ok : ext::Status::Code::unavailable, why_not});
      });
  return ext::Verdict::drop;
}

ext::Verdict SchemaChecker::refuse(const std::string& reason, ext::Message& message) {
  ++services_.metrics.schema_refused;
  message.set_reason(reason);
  return ext::Verdict::refuse;
}

void SchemaChecker::confirm_lead(ext::Done then) {
  services_.read_catalog([&services = services_, then = std::move(then)](bool is_current) {
    if (is_current && services.runs_services() && services.is_leader_of(ShardId{0})) return then({});
    then({ext::Status::Code::unavailable, "this node may not have the newest schemas"});
  });
}

// -- in batches -------------------------------------------------------------------------------------------------------

struct SchemaChecker::Sifting {
  TopicRef topic;
  BatchWalker walker;
  bool can_refuse;
  std::uint64_t publisher;
  std::function<void(const Sifted&)> then;
  RecordView record = {};
  Sifted result = {};
  std::size_t missing = 1;  ///< dead letters, and the walk itself
};

void SchemaChecker::sift(TopicRef topic, Bytes batch, bool can_refuse, std::uint64_t publisher,
                         std::function<void(const Sifted&)> then) {
  const auto sifting = std::make_shared<Sifting>(
      Sifting{topic, *BatchWalker::open(batch, batch.size()), can_refuse, publisher, std::move(then)});
  auto& line = siftings_[topic->name];
  line.push_back(sifting);
  if (line.size() == 1) soon([this, sifting] { sift_on(sifting); });
}

void SchemaChecker::sift_on(const std::shared_ptr<Sifting>& sifting) {
  while (sifting->result.error != Errc::invalid_record && sifting->walker.next(sifting->record)) {
    const schemas::Question question = check_of(*sifting->topic, sifting->record.key, sifting->record.value);
    const auto reading = read_now(question);
    if (!reading)
      return read_later(question, [this, sifting](const schemas::Reading& late) {
        note_sifted(sifting, late);
        sift_on(sifting);
      });
    note_sifted(sifting, *reading);
  }
  finish_sifting_part(sifting);
}

void SchemaChecker::note_sifted(const std::shared_ptr<Sifting>& sifting, const schemas::Reading& reading) {
  const Topic& topic = *sifting->topic;
  sifting->result.passes.push_back(reading.is == schemas::Reading::Is::fits);
  if (sifting->result.passes.back()) return void(++services_.metrics.schema_passed);
  log_failure(topic, reading);
  const Action action = action_for(topic, reading);
  if (action == Action::drop) return void(++services_.metrics.schema_dropped);
  if (action == Action::refuse && sifting->can_refuse) {
    ++services_.metrics.schema_refused;
    sifting->result.error = Errc::invalid_record;
    sifting->result.reason = reading.reason;
    return;
  }
  DeadLetterWriter::Record letter{sifting->record.key, sifting->record.value, {}, reading.reason, {},
                                  sifting->publisher};
  HeaderReader headers = sifting->record.headers;
  for (HeaderView each; headers.next(each);) letter.headers.push_back(each);
  ++sifting->missing;
  dead_letters_->keep_mismatch(topic, std::move(letter), [this, sifting](Errc error, const std::string& why_not) {
    if (error != Errc::none && sifting->result.error == Errc::none) {
      sifting->result.error = error;
      sifting->result.reason = why_not;
    }
    finish_sifting_part(sifting);
  });
}

void SchemaChecker::finish_sifting_part(const std::shared_ptr<Sifting>& sifting) {
  if (--sifting->missing != 0) return;
  const auto line = siftings_.find(sifting->topic->name);
  line->second.pop_front();
  if (line->second.empty())
    siftings_.erase(line);
  else
    soon([this, next = line->second.front()] { sift_on(next); });
  sifting->then(sifting->result);
}

}  // namespace braid
