// Braid, Apache-2.0.
//
// Streams: queues on their way to the topic of their name. A declaration makes the topic when there is none, with what
// its arguments say of retention; one that is there stays as it is. Messages are routed to the queue like to any other,
// so a confirmed one reaches its topic whatever happens, and the bridge (actors/topic_bridge) carries them there.
#include <algorithm>

#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/interval.hpp"
#include "model/crc32c.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {

/// A record has the headers of its message, at most 1 MiB, twice.
constexpr std::int64_t kMaxHeaderBytes = 4ll << 20;

/// The second half of an id says for which stream the topic was made. So a declaration that was cut off between topic
/// and queue knows its topic when it is repeated, and nothing else has to be written for that.
TopicId marked(TopicId id, const DefineQueue& stream) {
  const std::uint64_t mark = 0xb5'7e'a3'01ull << 32 | crc32c(host_name(stream.vhost, stream.name));
  for (std::size_t i = 0; i < 8; ++i) id.bytes[15 - i] = static_cast<std::uint8_t>(mark >> 8 * i);
  return id;
}

/// A UUID whose text does not begin with '-', as the catalog makes them.
TopicId new_id_for(const DefineQueue& stream, std::uint64_t random) {
  TopicId id;
  for (std::size_t i = 0; i < 8; ++i) id.bytes[i] = static_cast<std::uint8_t>(random >> 8 * i);
  id.bytes[0] &= 0x7f;
  id.bytes[6] = static_cast<std::uint8_t>((id.bytes[6] & 0x0f) | 0x40);
  return marked(id, stream);
}

/// As a stream is in RabbitMQ: one log, which keeps everything unless it is told otherwise.
NewTopic topic_of(const std::string& name, const Table& arguments, const Settings& settings) {
  NewTopic topic;
  topic.name = name;
  topic.config["retention.ms"] = "-1";
  topic.config["retention.bytes"] = "-1";
  if (const auto age = arguments.find("x-max-age"))
    topic.config["retention.ms"] = std::to_string(parse_interval_ms(age->as_text()).value_or(-1));
  if (const auto bytes = arguments.find("x-max-length-bytes"))
    topic.config["retention.bytes"] = std::to_string(bytes->as_integer());
  // What the session takes, the topic has to take.
  const auto largest = static_cast<std::int64_t>(settings.amqp_protocol.max_message_bytes) + kMaxHeaderBytes;
  topic.config["max.message.bytes"] =
      std::to_string(std::max<std::int64_t>(largest, settings.topic_defaults.max_message_bytes));
  return topic;
}

TopologyError topic_problem(const std::string& queue, Errc error, const std::string& reason) {
  const bool refused = error == Errc::invalid_topic_name || error == Errc::invalid_setting ||
                       error == Errc::invalid_partitions || error == Errc::over_quota;
  return {refused ? ReplyCode::precondition_failed : ReplyCode::internal_error,
          "no topic for stream queue '" + queue + "': " + (reason.empty() ? std::string(to_string(error)) : reason),
          error == Errc::over_quota};
}

}  // namespace

void DefinitionsKeeper::declare_stream(const Declaration& declaration, DeclareQueue to_host,
                                       Promise<QueueDefined> promise) {
  const DefineQueue& request = declaration.request;
  const auto refuse = [](Promise<QueueDefined>& to, TopologyError error) {
    to.deliver({std::move(error), {}, {}, 0, 0});
  };
  const std::string topic_name = stream_topic(request.vhost, request.name);
  if (stream_ends_.contains(topic_name)) return declare_behind_end(request, std::move(promise));
  const VhostView* owner = directory().stream_owner(topic_name);
  if (owner && owner->name() != request.vhost)
    return refuse(promise, {ReplyCode::precondition_failed,
                            "stream queue '" + request.name + "' in vhost '" + request.vhost + "': its topic '" +
                                topic_name + "' is that of a stream in vhost '" + owner->name() + "'"});
  if (const auto other = owner ? owner->find_stream_of(topic_name) : std::nullopt; other && *other != request.name)
    return refuse(promise, {ReplyCode::precondition_failed, "stream queue '" + request.name + "': its topic '" +
                                                                topic_name + "' is that of another stream"});
  // What an earlier stream has left goes first: this one would have its messages, or lose its topic to that deletion.
  if (is_left(topic_name))
    return drop_own_topic(
        topic_name,
        [this, request, held = std::make_shared<Promise<QueueDefined>>(std::move(promise)),
         refuse](const Refusal& refusal) { refusal ? refuse(*held, *refusal) : declare(request, std::move(*held)); });
  const auto declare_over = [this, declaration, to_host = std::move(to_host)](const TopicRef& topic,
                                                                              Promise<QueueDefined> to) {
    Declaration made = declaration;
    made.wanted.owns_topic = topic && topic->id == marked(topic->id, made.request);
    DeclareQueue queue = to_host;
    if (!queue.passive) queue.definition = made.wanted.encode();
    declare_at_host(made, std::move(queue), std::move(to));
  };
  if (const TopicRef topic = services_.directory.find(topic_name)) {
    if (topic->internal)
      return refuse(promise, {ReplyCode::access_refused, "topic '" + topic_name + "' is the broker's own"});
    return declare_over(topic, std::move(promise));
  }
  CreateTopics create;
  create.topics.push_back(topic_of(topic_name, declaration.wanted.table(), services_.settings));
  create.topics.back().owner = request.owner;
  create.topics.back().id = new_id_for(request, loop().random());
  const auto held = std::make_shared<Promise<QueueDefined>>(std::move(promise));
  ask(
      this, services_.catalog, std::move(create),
      [this, request, topic_name, declare_over, held, refuse](const TopicsApplied& applied) {
        Errc error = applied.error;
        std::string reason = applied.reason;
        if (error == Errc::none && !applied.topics.empty()) {
          error = applied.topics.front().error;
          reason = applied.topics.front().reason;
        }
        if (error != Errc::none && error != Errc::topic_exists)
          return refuse(*held, topic_problem(request.name, error, reason));
        if (stream_ends_.contains(topic_name)) return declare_behind_end(request, std::move(*held));
        declare_over(services_.directory.find(topic_name), std::move(*held));
      },
      [held, refuse](const caf::error&) {
        refuse(*held, {ReplyCode::internal_error, "the node is shutting down"});
      });
}

void DefinitionsKeeper::set_retention(const QueueDescription& queue, std::function<void()> finished) {
  const auto name = queue.owner == QueueOwner::amqp ? parse_host_name(queue.name) : std::nullopt;
  const auto view = name ? directory().find(name->vhost) : nullptr;
  const QueuePlace* place = view ? view->find_queue(name->queue) : nullptr;
  if (!place || place->type != QueueType::stream) return finished();
  const auto definition = QueueDefinition::decode(queue.definition);
  const TopicRef topic = services_.directory.find(stream_topic(name->vhost, name->queue));
  if (!definition || !topic || topic->id != marked(topic->id, {std::string(name->vhost), std::string(name->queue)}))
    return finished();
  const PolicyRules rules = place->rules ? *place->rules : PolicyRules{};
  if (rules.max_age || rules.max_stream_bytes)
    limited_by_policy_.insert(topic->id);
  else if (limited_by_policy_.erase(topic->id) == 0)
    return finished();
  const TopicConfig of_arguments = topic_of(topic->name, definition->table(), services_.settings).config;
  TopicConfigChange change{topic->name, {}};
  const auto set = [&](const std::string& key, std::optional<std::int64_t> of_policy) {
    const std::int64_t own = std::stoll(of_arguments.at(key));
    const std::string value = std::to_string(!of_policy ? own : own < 0 ? *of_policy : std::min(own, *of_policy));
    if (!topic->config.contains(key) || topic->config.at(key) != value) change.edits.push_back({key, value});
  };
  set("retention.ms", rules.max_age ? parse_interval_ms(*rules.max_age) : std::nullopt);
  set("retention.bytes", rules.max_stream_bytes);
  if (change.edits.empty()) return finished();
  ask(
      this, services_.catalog, AlterTopicConfig{{std::move(change)}},
      [topic, finished](const TopicsApplied& applied) {
        if (applied.error != Errc::none || applied.topics.at(0).error != Errc::none)
          BRAID_LOG_LIMITED(error, "amqp", {{"topic", topic->name}},
                            "the retention of a stream's policy could not be set; set the policy again");
        finished();
      },
      [finished](const caf::error&) { finished(); });
}

void DefinitionsKeeper::declare_behind_end(const DefineQueue& request, Promise<QueueDefined> promise) {
  const auto held = std::make_shared<Promise<QueueDefined>>(std::move(promise));
  StreamEnd& ending = stream_ends_.at(stream_topic(request.vhost, request.name));
  ending.waiting.push_back([this, request, held] { declare(request, std::move(*held)); });
}

void DefinitionsKeeper::note_topic_end(const std::string& topic) {
  const TopicRef found = services_.directory.find(topic);
  if (!found || !own_topics_.contains(topic)) return;
  topic_ends_[topic] = found->id;
  next_.edits.push_back(store_topic_end({topic, found->id}));
}

/// Finishes the deletions that a crash, a failover or an error has cut off.
void DefinitionsKeeper::drop_left_topics() {
  const auto topics = std::make_shared<std::vector<std::string>>();
  for (const auto& [topic, id] : topic_ends_) topics->push_back(topic);
  const auto drop_one = [this, topics](std::size_t index) {
    const std::string& topic = (*topics)[index];
    if (is_left(topic) && !stream_ends_.contains(topic)) drop_own_topic(topic, [](const Refusal&) {});
  };
  in_parts(0, topics->size(), drop_one, [] {});
}

/// Its queue is gone; with it goes the topic that was made for it.
void DefinitionsKeeper::drop_own_topic(const std::string& topic, std::function<void(const Refusal&)> dropped) {
  own_topics_.erase(topic);
  const auto noted = topic_ends_.extract(topic);
  if (!noted) return dropped({});
  const TopicId id = noted.mapped();  // one that somebody makes of that name before a later try is not meant
  begin_stream_end(topic);
  DeleteTopics drop;
  drop.topics.push_back({topic, id});
  drop.expected = fence_;  // a successor may have declared the stream again, over this very topic
  ask(
      this, services_.catalog, std::move(drop),
      [this, topic, id, dropped](const TopicsApplied& applied) {
        Errc error = applied.error;
        if (error == Errc::none && !applied.topics.empty()) error = applied.topics.front().error;
        const bool has_gone = error == Errc::none || error == Errc::unknown_topic;
        if (has_gone) {
          next_.edits.push_back(forget(store_topic_end({topic, id})));
          schedule();
        } else {
          topic_ends_[topic] = id;
        }
        finish_stream_end(topic);
        if (has_gone) return dropped({});
        dropped(topic_problem(topic, error, applied.reason));
      },
      [this, topic, dropped](const caf::error&) {
        finish_stream_end(topic);
        dropped(TopologyError{ReplyCode::internal_error, "the node is shutting down"});
      });
}

/// Only behind the end of their virtual host, which brings the notes of their topics' ends to the catalog: until then a
/// start brings it back, and has to find queues and topics both. The next of its name waits until the hosts are told.
void DefinitionsKeeper::finish_vhost_streams(const std::string& vhost, std::vector<VhostStream> streams,
                                             Promise<Defined> promise) {
  if (streams.empty()) return answer_later(std::move(promise), Defined{});
  struct Ends {
    std::vector<VhostStream> streams;
    std::optional<Promise<Defined>> promise;
    Refusal refusal = {};
    std::size_t missing = 1;
    void answer() {
      if (promise) promise->deliver({refusal});
      promise.reset();
    }
  };
  const auto ends = std::make_shared<Ends>(Ends{std::move(streams), std::move(promise)});
  const auto one_less = [ends](const Refusal& refusal) {
    if (refusal) ends->refusal = refusal;
    if (--ends->missing == 0) ends->answer();
  };
  const std::string all = stream_topic(vhost, "");
  begin_stream_end(all);
  const auto finish_one = [this, ends, one_less, all](std::size_t index) {
    const VhostStream& stream = ends->streams[index];
    ++ends->missing;
    begin_stream_end(all);
    const auto remove = [this, stream, one_less, all] {
      tell_from_outside(services_.queue_host(stream.loop), DeleteQueue{stream.queue});
      ++told_ends_;
      drop_own_topic(stream.topic, one_less);
      finish_stream_end(stream.topic);
      finish_stream_end(all);
    };
    if (topic_ends_.contains(stream.topic)) return remove();
    // A topic that stays is given some time to get what was confirmed.
    ask(
        this, services_.queue_host(stream.loop), DeleteQueue{.queue = stream.queue, .once_consumed = true},
        [remove](const QueueEmptied&) { remove(); }, [remove](const caf::error&) { remove(); });
  };
  const auto finish = [this, ends, one_less, finish_one, all] {
    in_parts(0, ends->streams.size(), finish_one, [this, one_less, all] {
      finish_stream_end(all);
      one_less({});
    });
  };
  when_everywhere([this, ends, finish](bool stored) {
    if (stored) return finish();
    once_stored_.push_back(finish);
    ends->refusal = not_stored();
    ends->answer();
  });
}

void DefinitionsKeeper::finish_stream_end(const std::string& topic) {
  const auto ending = stream_ends_.find(topic);
  if (--ending->second.under_way > 0) return;
  const auto waiting = std::move(ending->second.waiting);
  stream_ends_.erase(ending);
  // Whichever step has failed: a try that came meanwhile has passed this topic over.
  if (is_left(topic) && !retry_topics_.running()) retry_topics_ = after(kRetryMs, [this] { drop_left_topics(); });
  for (const auto& again : waiting) again();
}

}  // namespace braid::amqp
