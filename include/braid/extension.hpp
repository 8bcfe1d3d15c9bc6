// Braid, Apache-2.0.
//
// All that an extension knows of the broker; docs/extending.md is its guide. It needs C++20 and links to nothing:
//
//   #include <braid/extension.hpp>
//   using namespace braid::ext;
//
//   BRAID_EXTENSION(stamp, Definition& it) {
//     const std::string mark = it.text("mark", "seen", "What the header says.");
//     it.on_each_loop([mark](Host& host) {
//       host.before_store([mark](Message& message) {
//         message.set_header("stamp", mark);
//         return Verdict::pass;
//       });
//     });
//   }
//
// An instance lives on one event loop. All its callbacks run there, one at a time, and never inside the call that was
// given them. Only there may it use what the broker has handed it. A view is good until its callback returns.
//
// From one version to the next classes only get further functions at their end, so what was built before still loads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace braid::ext {

inline constexpr std::uint32_t kVersion = 4;

/// How a call has ended.
///   host.publish({.topic = "a/b"}, [&](const Status& status) { if (!status) host.warn(status.text); });
struct Status {
  enum class Code : std::uint8_t {
    ok,
    denied,       ///< no rule allows it, or a hook has refused it
    not_found,    ///< no such topic or partition
    invalid,      ///< it would fail again
    unavailable,  ///< not now; nothing was done
    unknown,      ///< it may or may not have been done
  };
  Code code = Code::ok;
  std::string text = {};  ///< for people
  explicit operator bool() const { return code == Code::ok; }
};
using Done = std::function<void(const Status&)>;

// -- messages ---------------------------------------------------------------------------------------------------------

/// Of a message or a record. A name may be there more than once.
///   for (const Header& each : message.headers()) host.log(each.name);
struct Header {
  std::string_view name, value;
};

/// Who is at the other end of a connection.
///   if (message.client().has_role("doctor")) return Verdict::pass;
class Client {
 public:
  virtual std::string_view protocol() const = 0;  ///< "mqtt", "kafka", "amqp", "http", or an extension's name
  virtual std::string_view id() const = 0;        ///< what it calls itself; may be empty
  virtual std::string_view user() const = 0;      ///< "ANONYMOUS" without a log-in
  virtual std::string_view tenant() const = 0;    ///< empty: none. Names are as the tenant says them
  virtual std::string_view address() const = 0;   ///< IP
  virtual std::vector<std::string> roles() const = 0;

  bool has_role(std::string_view role) const {
    for (const std::string& each : roles())
      if (each == role) return true;
    return false;
  }

 protected:
  ~Client() = default;
};

/// What a hook answers.
///   return message.value().empty() ? Verdict::refuse : Verdict::pass;
enum class Verdict : std::uint8_t {
  pass,    ///< it goes on, with what was changed
  drop,    ///< it ends here; its publisher is told that all is well
  refuse,  ///< it ends here; its publisher gets the protocol's error. Before delivery the same as `drop`
  later,   ///< see Message::postpone
};

/// A message in a hook, whatever its protocol.
///   if (message.is_under("sensors") && message.header("unit") == "F") message.set_topic("imperial");
class Message {
 public:
  /// Who publishes it, or is about to get it.
  virtual const Client& client() const = 0;
  /// MQTT's topic name, Kafka's topic, AMQP's routing key. Before storing, a hook also sees it for each `CC` and `BCC`.
  virtual std::string_view topic() const = 0;
  /// Of a Kafka record; else the topic as it came.
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  /// MQTT's user properties, Kafka's headers, and those of AMQP that are texts. Good until one is changed.
  virtual std::span<const Header> headers() const = 0;
  /// Of AMQP, else empty: where it is published to, and where it is delivered from.
  virtual std::string_view exchange() const = 0;
  virtual std::string_view queue() const = 0;

  /// Routes it elsewhere, with the rights of its client. Only before it is stored.
  virtual void set_topic(std::string topic) = 0;
  virtual void set_value(std::string value) = 0;
  /// In the place of all of that name; without a value they are removed.
  ///   message.set_header("was", std::string(message.value())), message.set_value("hidden");
  virtual void set_header(std::string name, std::optional<std::string> value) = 0;

  /// For a hook that cannot say yet; it then returns Verdict::later. What the same client publishes, or is to get,
  /// behind the message waits; all others go on.
  ///   host.after(20, [later = message.postpone()] { later->answer(Verdict::pass); });
  ///   return Verdict::later;
  virtual std::shared_ptr<class Postponed> postpone() = 0;
  /// An MQTT will, which passes the hooks before storing at CONNECT, and may never be published.
  ///   if (message.is_will()) return Verdict::pass;
  virtual bool is_will() const = 0;

  // From version 2 on.

  /// MQTT's own. In other protocols 0 where nobody waits for an answer (acks=0, no confirms, settled), else 1.
  ///   if (message.qos() == 0 && !message.is_retained()) return Verdict::drop;
  virtual std::int32_t qos() const = 0;
  virtual bool is_retained() const = 0;
  /// Since 1970: of a Kafka record, else when the broker took it.
  ///   if (message.time_ms() < host.time_ms() - 60'000) return Verdict::drop;
  virtual std::int64_t time_ms() const = 0;
  /// Before it is stored, by its topic as it is now: the Kafka topic that will have it, also for an MQTT name; empty if
  /// none. And the queues that AMQP's exchange routes it to; none in other protocols. Each is looked up when asked for.
  ///   if (message.stored_in() == "sensors" || !message.queues().empty()) ++kept;
  virtual std::string stored_in() const = 0;
  virtual std::vector<std::string> queues() const = 0;
  /// Why it is refused, for its publisher, where the protocol has a place for that. 200 bytes of it are sent.
  ///   message.set_reason("'temperature' is missing");
  ///   return Verdict::refuse;
  virtual void set_reason(std::string text) = 0;
  /// Before it is stored: it and those behind it go on, but its publisher is answered only when the result is called,
  /// once, on this loop. A failed status, or 30 seconds of silence, becomes the protocol's error, also for a dropped
  /// message; one that has passed is stored all the same. A message may have any number of holds, and a client waits
  /// while it has too many open. To have a message sent again, fail at once and drop it.
  ///   host.append({.topic = "copies", .value = std::string(message.value())}, message.hold());
  ///   if (!is_ready) return message.hold()({Status::Code::unavailable, "not yet"}), Verdict::drop;
  virtual Done hold() = 0;

  /// From version 4 on. The MQTT topic by which ACLs, rules and subscriptions know it, in any protocol. For an AMQP
  /// message that stands for no MQTT topic it is the routing key. Good until the topic is changed.
  ///   if (message.name().starts_with("sensors/plant7/")) return Verdict::drop;
  virtual std::string_view name() const = 0;

  std::optional<std::string_view> header(std::string_view name) const {
    for (const Header& each : headers())
      if (each.name == name) return each.value;
    return std::nullopt;
  }
  /// "sensors" is true of sensors, sensors/7 and sensors.7, and of whatever comes from a queue of such a name.
  bool is_under(std::string_view first) const {
    for (const std::string_view name : {topic(), queue()})
      if (name.starts_with(first) &&
          (name.size() == first.size() || name[first.size()] == '/' || name[first.size()] == '.'))
        return true;
    return false;
  }

 protected:
  ~Message() = default;
};

/// A message that waits for its verdict, 5 seconds at most.
///   later->message().set_header("checked", "yes");
///   later->answer(Verdict::pass);
class Postponed {
 public:
  /// Good, and may be changed, until the answer.
  virtual Message& message() = 0;
  virtual void answer(Verdict verdict) = 0;

 protected:
  ~Postponed() = default;
};

/// What an extension sends.
///   Outgoing alarm{.topic = "alarms", .key = "pump-7", .value = "hot", .headers = {{"unit", "C"}}};
struct Outgoing {
  std::string topic;
  std::optional<std::string> key = {};  ///< for `append`: it chooses the partition, as in Kafka's clients
  std::string value = {};
  std::vector<std::pair<std::string, std::string>> headers = {};
  bool retain = false;  ///< for `publish`
};

/// What an extension gets. Of a subscription `topic` and `key` are the MQTT name, and partition and offset are -1.
///   if (record.has_value()) newest[std::string(record.key)] = record.value;
struct Record {
  std::string_view topic, key, value;
  std::vector<Header> headers = {};
  std::int64_t time_ms = -1;  ///< since 1970
  std::int32_t partition = -1;
  std::int64_t offset = -1;
  /// Kafka tells a key or value that is not there (a tombstone) from an empty one. A view of `{}` is not there.
  bool has_key() const { return key.data() != nullptr; }
  bool has_value() const { return value.data() != nullptr; }
};

// -- what an extension can do -----------------------------------------------------------------------------------------

/// Verbs with somebody's rights: of the extension (Host), or of a client of its protocol (Connection). What was begun
/// here ends with the Access.
///   void raise_alarm(Access& access) { access.publish({.topic = "alarms/pump-7", .value = "hot"}); }
class Access {
 public:
  /// Under an MQTT name, at QoS 1: to subscribers, to the topic that stores the name, to queues bound to amq.topic.
  ///   host.publish({.topic = "alarms/pump-7", .value = "hot"});
  virtual void publish(Outgoing message, Done done = {}) = 0;
  /// To a topic, as a Kafka producer would. `done` when it is durable.
  ///   host.append({.topic = "alarms", .key = "pump-7", .value = "hot"});
  virtual void append(Outgoing record, Done done = {}) = 0;
  /// What is published under an MQTT filter from `done` on; nothing is kept for it. Returns what `cancel` takes.
  ///   host.subscribe("sensors/#", [&](const Record& record) { host.log(record.topic); });
  virtual std::uint64_t subscribe(std::string filter, std::function<void(const Record&)> each, Done done = {}) = 0;
  /// The next committed records from an offset on, or from the first that is still there; waits until there are any.
  ///   host.read("sensors", 0, 0, [&](const Status&, std::span<const Record> records, std::int64_t next) { ... });
  using Read = std::function<void(const Status&, std::span<const Record>, std::int64_t next)>;
  virtual void read(std::string topic, std::int32_t partition, std::int64_t from, Read done) = 0;
  /// 0 when there is no such topic.
  ///   if (host.partitions("alarms") == 0) host.warn("nobody keeps alarms");
  virtual std::int32_t partitions(std::string_view topic) = 0;
  /// These two are content with one that is there. The queue is durable, and gets what is published under the keys.
  ///   host.create_topic("alarms", 4);
  ///   host.create_queue("pager", {"alarms.#"});
  virtual void create_topic(std::string name, std::int32_t partitions, Done done = {}) = 0;
  virtual void create_queue(std::string name, std::vector<std::string> binding_keys, Done done = {}) = 0;

  /// Once. Returns what `cancel` takes.
  ///   host.after(1000, [&] { host.log("a second has passed"); });
  virtual std::uint64_t after(std::int64_t delay_ms, std::function<void()> work) = 0;
  /// Does nothing to one that is over.
  ///   host.cancel(host.after(1000, [&] { host.log("never"); }));
  virtual void cancel(std::uint64_t timer_or_subscription) = 0;
  /// Runs `work` on another thread, where it may compute for long and must own what it touches; then `done` here.
  ///   host.offload([job] { job->solve(); }, [job, later] { later->answer(job->verdict); });
  virtual void offload(std::function<void()> work, std::function<void()> done) = 0;

  /// The broker's clocks and dice: with these, and no others, a simulation repeats.
  ///   const std::int64_t due_us = host.now_us() + 1000 * static_cast<std::int64_t>(host.random() % 100);
  virtual std::int64_t now_us() const = 0;   ///< monotonic
  virtual std::int64_t time_ms() const = 0;  ///< since 1970
  virtual std::uint64_t random() = 0;
  /// To the broker's log; what is beyond ten lines a second is only counted.
  ///   host.log("started on node " + std::to_string(host.node()));
  virtual void log(std::string_view text) = 0;
  virtual void warn(std::string_view text) = 0;

  /// An object that lives as long as the Access, so that callbacks can refer to it.
  ///   auto& seen = host.keep<std::map<std::string, int>>();
  template <class T, class... Parts>
  T& keep(Parts&&... parts) {
    const auto made = std::make_shared<T>(std::forward<Parts>(parts)...);
    hold(made);
    return *made;
  }
  /// The same for one that is made already.
  ///   host.hold(host.broker().gauge("version", "Of the model.", {}));
  virtual void hold(std::shared_ptr<void> object) = 0;

 protected:
  ~Access() = default;
};

/// A client of an extension's own protocol. It may nothing before it has logged in. What it publishes and gets by
/// subscriptions passes the hooks.
///   host.on_connection([](Connection& connection) { connection.write("full\n"), connection.close(); });
class Connection : public Access {
 public:
  /// `take` is offered what has come, and says how many bytes it has used: those of one frame, or 0 to wait for more.
  ///   connection.on_data([&](std::string_view bytes) { connection.write(bytes); return bytes.size(); });
  virtual void on_data(std::function<std::size_t(std::string_view)> take) = 0;
  /// Once, whoever has ended it.
  ///   connection.on_close([&] { connection.log(connection.client().address()); });
  virtual void on_close(std::function<void()> closed) = 0;
  /// Without user and password: by its certificate, or as nobody. No data is offered until `done`.
  ///   connection.log_in(user, password, "", [&](const Status& status) { if (!status) connection.close(); });
  virtual void log_in(std::string user, std::string password, std::string client_id, Done done) = 0;
  virtual const Client& client() const = 0;
  virtual void write(std::string_view bytes) = 0;
  /// When what it has published is answered, and what was written is sent.
  virtual void close() = 0;

 protected:
  ~Connection() = default;
};

/// For Host::on_event.
///   host.on_event([&](const Event& event) { if (event.kind == Event::Kind::topic_created) host.log(event.name); });
struct Event {
  enum class Kind : std::uint8_t {
    connected,
    disconnected,
    subscribed,
    topic_created,
    topic_deleted,
    group_changed,
    unsubscribed,  ///< from version 2 on
  };
  Kind kind;
  const Client* client = nullptr;  ///< of the first three and the last
  std::string_view name = {};      ///< the filter or queue, the topic, the group
  std::string_view state = {};     ///< of the group, in Kafka's words
};

/// For Host::on_request.
///   host.on_request([](const Request& request, auto respond) { respond({.body = "you want " + request.path}); });
struct Request {
  std::string method, path;  ///< the path behind /ext/NAME, such as "/devices/7"
  std::map<std::string, std::string> query;
  std::string body, user;

  // From version 2 on.

  /// Names in small letters. Not those that hold the log-in: `authorization` and `cookie`.
  std::map<std::string, std::string> headers = {};
  /// It has come under /in/NAME (Definition::take_requests_of_all), from anybody who may log in. What it brings is
  /// stored with the extension's rights, so ask for those of its sender. Any thread may.
  ///   if (request.is_of_anybody && !request.may_append("orders")) return respond({403});
  bool is_of_anybody = false;
  std::function<bool(std::string_view topic)> may_append = {};
  std::function<bool(std::string_view name, std::string_view topic_storing)> may_publish = {};
};
/// To a Request.
///   respond({.status = 404, .body = R"({"error": "no such device"})", .is_json = true});
struct Response {
  int status = 200;
  std::string body = {};
  bool is_json = false;  ///< else plain text
};

/// For Host::authenticate.
///   host.authenticate([](const Credentials& said, auto answer) {
///     answer(said.password == secret_of(said.user) ? std::optional(Identity{{"device"}}) : std::nullopt);
///   });
struct Credentials {
  std::string protocol, user, password, address;
};
struct Identity {
  std::vector<std::string> roles = {};
  std::string tenant = {};
};

/// For Host::choose_member: a message of a shared subscription, and who could get it.
///   host.choose_member([](const Choice& choice) { return choice.value.size() % choice.members.size(); });
struct Choice {
  struct Member {
    std::uint64_t id;  ///< the same for all connections of a client identifier
    bool is_connected, is_busy;
  };
  std::string_view filter, topic, value;  ///< the filter with "$share/GROUP/"
  std::span<const Member> members;
};

/// For Definition::assignor: a consumer group, with what `uniform` would do.
///   it.assignor("first", [](Assignment& group) {
///     for (auto& each : group.partitions) each.member = each.readers[0];
///   });
struct Assignment {
  struct Member {
    std::string id, rack;
  };
  struct Partition {
    std::string_view topic;
    std::int32_t index = 0;
    std::string_view rack;                   ///< of the node that leads it
    std::span<const std::uint32_t> readers;  ///< places in `members` of those who subscribe to it; one at least
    std::uint32_t member = 0;                ///< the answer: one of them
  };
  std::string group;
  std::vector<Member> members;
  std::vector<Partition> partitions;
};

/// A figure at /metrics, for any thread: `++counter`, `gauge = 7`.
using Metric = std::atomic<std::int64_t>;

/// A thread of an instance's own, for calls that wait for another machine: `offload` has a few threads for the whole
/// broker. It ends when its last pointer or the instance has gone: what has not begun is destroyed there without being
/// run, and no `done` is called. Nobody waits for it, and a broker that stops does so for two seconds only.
///   const auto thread = host.broker().start_thread();
///   thread->run([job] { job->answer = ask_the_database(); }, [job, &host] { host.log(job->answer); });
class Thread {
 public:
  /// In the order of the calls. `work` must own what it touches; then `done` runs on the instance's loop.
  virtual void run(std::function<void()> work, std::function<void()> done) = 0;
  /// An object that is destroyed on that thread, at its end: a connection that takes its time to close.
  ///   thread->hold(database);
  virtual void hold(std::shared_ptr<void> object) = 0;

 protected:
  ~Thread() = default;
};

/// For Broker::find_topic and list_topics.
///   if (const auto topic = broker.find_topic("users"); topic && topic->needs_keys) host.log(topic->id);
struct TopicInfo {
  std::string name;
  std::string id = {};  ///< 32 hexadecimal digits; another when the topic was deleted and made again
  std::int32_t partitions = 0;
  std::int64_t max_message_bytes = 0;  ///< of a record with what goes around it
  bool needs_keys = false;             ///< it is compacted
};

/// For Broker::fetch. Its records are good as long as it is kept, on any thread.
///   if (got->status) lag = got->end - got->next;
struct Fetched {
  Status status;
  std::span<const Record> records;  ///< none when there were only ends of transactions, or aborted records
  std::int64_t next = 0;            ///< where to go on
  std::int64_t first = 0, end = 0;  ///< of the partition: its oldest offset, and that behind all that is committed
  std::size_t bytes = 0;            ///< of memory that it holds
};

/// For Broker::decode: a value of a topic, read as that topic's settings say. Or, with a `subject`, one that has to fit
/// a schema of it.
///   const Encoded order{.value = record.value, .subject = "orders-value"};
struct Encoded {
  std::string_view topic = {}, value = {};
  std::string_view subject = {}, type = {};  ///< `type`: a message of Protobuf other than the first
};
/// What Broker::decode has made of that.
///   if (decoded.is == Decoded::Is::failed) host.warn(decoded.text);
struct Decoded {
  enum class Is : std::uint8_t {
    plain,   ///< it has no schema, or is JSON as it stands
    json,    ///< `text` is the payload
    failed,  ///< `text` says why
    later,   ///< it is large, or its schema is being fetched: the callback gets one of the others
  };
  Is is = Is::plain;
  std::string text = {};
};

/// What an instance can do from version 2 on, with the rights of its extension.
///   host.broker().find_offset("sensors", 0, Broker::kLatest, [&](const Status&, std::int64_t end) { ... });
class Broker {
 public:
  /// See Thread.
  virtual std::shared_ptr<Thread> start_thread() = 0;

  /// As `read`, about so many bytes of the log, without a copy. Returns what `cancel` takes; `done` is not called then.
  ///   broker.fetch("sensors", 0, 0, 1 << 20, [&](std::shared_ptr<const Fetched> got) { waiting.push_back(got); });
  virtual std::uint64_t fetch(std::string topic, std::int32_t partition, std::int64_t from, std::size_t most_bytes,
                              std::function<void(std::shared_ptr<const Fetched>)> done) = 0;
  /// Of the first committed record of that time or later; the end when there is none.
  static constexpr std::int64_t kLatest = -1, kEarliest = -2;
  ///   broker.find_offset("sensors", 0, host.time_ms() - 60'000, [&](const Status&, std::int64_t at) { from = at; });
  virtual void find_offset(std::string topic, std::int32_t partition, std::int64_t time_ms,
                           std::function<void(const Status&, std::int64_t offset)> done) = 0;

  /// `keep` runs on another thread; the broker's own topics are not offered.
  ///   broker.list_topics([](std::string_view name) { return name.ends_with("-logs"); }, [&](auto topics) { ... });
  virtual void list_topics(std::function<bool(std::string_view name)> keep,
                           std::function<void(std::vector<TopicInfo>)> done) = 0;
  /// See TopicInfo.
  virtual std::optional<TopicInfo> find_topic(std::string_view name) = 0;
  /// Topics were made, changed or deleted, or routes have changed. For as long as the instance lives.
  ///   broker.on_topics_changed([&] { is_there = broker.find_topic("sensors").has_value(); });
  virtual void on_topics_changed(std::function<void()> changed) = 0;
  /// The topic that stores an MQTT name, with the name as the key; empty: none.
  ///   const std::string topic = broker.topic_storing("sensors/7");
  virtual std::string topic_storing(std::string_view name) = 0;
  /// Those that would store names of a filter, whether they are there or not: by `routes`, and by its first level.
  ///   for (const std::string& topic : broker.topics_storing("sensors/#")) host.log(topic);
  virtual std::vector<std::string> topics_storing(std::string_view filter) = 0;

  /// Definitions for all loops: the state of one of the extension's shards, for any of its instances. First what was
  /// committed, in parts, of which the last has `is_current`, and comes even if there is nothing; then what changes, a
  /// moment behind its commit. A record without a value is a key that has gone. It waits until this node leads.
  ///   broker.watch_state(0, [&](std::span<const Record> changes, bool is_current) { ... });
  virtual void watch_state(std::size_t shard, std::function<void(std::span<const Record>, bool is_current)> each) = 0;
  /// Gives a request to the `on_request` of a shard, of this extension or another. 503 while that one does not run.
  /// So also when it ends meanwhile, and may have done what it was asked.
  ///   broker.ask("window", 3, request, [respond](Response answer) { respond(answer); });
  virtual void ask(std::string extension, std::size_t shard, Request request, std::function<void(Response)> done) = 0;
  /// How many the extension has; 0 before that is known.
  ///   if (broker.shards() != 0) broker.ask("window", device % broker.shards(), request, respond);
  virtual std::size_t shards() = 0;

  /// As those of the Definition, with labels, and shown as long as they are kept.
  ///   const auto sent = broker.counter("sent", "Messages that were sent.", {{"target", name}});
  using Labels = std::vector<std::pair<std::string, std::string>>;
  virtual std::shared_ptr<Metric> counter(std::string_view what, std::string_view about, const Labels& labels) = 0;
  virtual std::shared_ptr<Metric> gauge(std::string_view what, std::string_view about, const Labels& labels) = 0;
  /// The instance holds so much more, or less: it counts against `limits.memory_budget_bytes`, which the second says.
  ///   broker.count_memory(static_cast<std::int64_t>(got->bytes));
  virtual void count_memory(std::int64_t more_bytes) = 0;
  virtual std::uint64_t memory_budget_bytes() const = 0;

  /// Reads Avro, Protobuf and JSON Schema payloads by the Schema Registry.
  ///   const auto show = [&](const Decoded& it) { if (it.is == Decoded::Is::json) host.log(it.text); };
  ///   show(broker.decode({.topic = record.topic, .value = record.value}, show));
  virtual Decoded decode(const Encoded& encoded, std::function<void(const Decoded&)> later) = 0;

  // From version 3 on. Use them through the functions of <braid/actor.hpp> and <braid/policies.hpp>.
  class Messenger;
  class Policies;
  virtual Messenger& messenger() = 0;
  virtual Policies& policies() = 0;

 protected:
  ~Broker() = default;
};

/// An instance of an extension.
///   it.on_each_node([](Host& host) { host.create_topic("alarms", 4); });
class Host : public Access {
 public:
  /// Further verbs.
  ///   const auto topic = host.broker().find_topic("sensors");
  Broker& broker();

  /// Its `node.id`.
  virtual std::int32_t node() const = 0;
  /// Which of the node's loops, or of the extension's shards, this instance is for, and how many there are.
  ///   if (host.index() == 0) host.log(std::to_string(host.count()) + " loops");
  virtual std::size_t index() const = 0;
  virtual std::size_t count() const = 0;

  /// Answers under /ext/NAME of the admin port. `respond` may be called later.
  ///   host.on_request([&seen](const Request&, auto respond) { respond({.body = std::to_string(seen)}); });
  virtual void on_request(std::function<void(const Request&, std::function<void(Response)> respond)> answer) = 0;

  // These only for an instance of `on_each_loop`; each is about what happens on that loop. The first three at any time,
  // and an empty function takes all of that kind away that the instance has added. The others only while it starts.
  //   host.before_store(rules.empty() ? nullptr : std::function(apply_rules));

  /// Once for each message that a client publishes.
  ///   host.before_store([](Message& it) { return it.value().size() > 1000 ? Verdict::refuse : Verdict::pass; });
  virtual void before_store(std::function<Verdict(Message&)> hook) = 0;
  /// For each reader anew; what is stored stays as it is.
  ///   host.before_delivery([](Message& it) { return it.client().has_role("staff") ? Verdict::pass : Verdict::drop; });
  virtual void before_delivery(std::function<Verdict(Message&)> hook) = 0;
  /// See Event.
  virtual void on_event(std::function<void(const Event&)> hook) = 0;
  /// Is asked about users who have no password at the broker. Nothing: not one of mine. It may answer later.
  using Vouch = std::function<void(std::optional<Identity>)>;
  virtual void authenticate(std::function<void(const Credentials&, Vouch answer)> source) = 0;
  /// Returns a place in `members`; nothing leaves it to the settings. For one who is away the next one gets it.
  virtual void choose_member(std::function<std::optional<std::size_t>(const Choice&)> strategy) = 0;
  /// For the listener of `listeners.more` that has the extension's name and the protocol `extension`.
  ///   host.on_connection([](Connection& connection) { connection.write("hello\n"); });
  virtual void on_connection(std::function<void(Connection&)> accepted) = 0;

 protected:
  ~Host() = default;
};

/// Records, state and read positions that come into force together or not at all.
///   transaction.put("total", std::to_string(std::stoi(transaction.get("total").value_or("0")) + 1));
class Transaction {
 public:
  /// The shard's state, with what this transaction has changed.
  virtual std::optional<std::string> get(std::string_view key) const = 0;
  /// Without a value the key goes.
  virtual void put(std::string key, std::optional<std::string> value) = 0;
  virtual void append(Outgoing record) = 0;
  /// `next` is what Shard::position says from then on.
  ///   transaction.advance(record.topic, record.partition, record.offset + 1);
  virtual void advance(std::string_view topic, std::int32_t partition, std::int64_t next) = 0;
  /// From version 2 on. With its time, unless that is -1, and without key or value if it has none. Without a key its
  /// `partition`, modulo those of the topic, says where it goes.
  ///   transaction.append_record({.topic = "users", .key = "ada", .value = {}});  // a tombstone
  virtual void append_record(const Record& record) = 0;

 protected:
  ~Transaction() = default;
};

/// An instance with state that outlives it. It runs at the leader of the shard that has this state, and nowhere else.
///   it.at_each_shard(2, [](Shard& shard) { shard.log(std::to_string(shard.state().size()) + " keys"); });
class Shard : public Host {
 public:
  using State = std::map<std::string, std::string, std::less<>>;
  /// What was committed.
  ///   if (!shard.state().contains("started")) shard.read("in", 0, shard.position("in", 0), take);
  virtual const State& state() const = 0;
  virtual std::int64_t position(std::string_view topic, std::int32_t partition) const = 0;  ///< 0 at first
  /// `fill` runs when all transactions before it are over. When the outcome is not known `done` is not called: the
  /// instance ends, and starts again from what is committed.
  ///   shard.commit([](Transaction& transaction) { transaction.put("started", "yes"); });
  virtual void commit(std::function<void(Transaction&)> fill, Done done = {}) = 0;
  /// Each record of the topic takes effect once, in the order of its partition. This shard has the partitions whose
  /// number, modulo count(), is index().
  ///   shard.follow("in", [](const Record& record, Transaction& transaction) {
  ///     transaction.append({.topic = "out", .value = std::string(record.value)});
  ///   });
  virtual void follow(std::string topic, std::function<void(const Record&, Transaction&)> each) = 0;

  /// What Host::broker returns.
  virtual Broker& further_verbs() = 0;

 protected:
  ~Shard() = default;
};

/// A function at the end of Host would move those of Shard, which each Host of the broker's is.
inline Broker& Host::broker() {
  return static_cast<Shard*>(this)->further_verbs();
}

// -- what an extension is ---------------------------------------------------------------------------------------------

/// Filled in at each start of a node, and by `braid serve --check`: it should do nothing else. What its functions
/// capture is shared by the loops of that node.
///   BRAID_EXTENSION(idle, Definition& it) { it.describe("Does nothing as " + std::string(it.name())); }
class Definition {
 public:
  virtual std::string_view name() const = 0;
  virtual void describe(std::string about) = 0;

  /// The setting `extensions.NAME.key`, or `usual`. One that nobody asks for is a mistake, as is a value out of range.
  ///   const auto window_ms = it.duration_ms("window", 60'000, 1, 3'600'000, "How long a window is.");
  virtual std::string text(std::string_view key, std::string_view usual, std::string_view about) = 0;
  virtual bool flag(std::string_view key, bool usual, std::string_view about) = 0;
  virtual std::int64_t integer(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                               std::string_view about) = 0;
  virtual std::int64_t duration_ms(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                                   std::string_view about) = 0;
  virtual std::int64_t size_bytes(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                                  std::string_view about) = 0;
  /// A mistake of its own finding: the broker does not start.
  ///   if (from == to) it.mistake("to", "expected another topic than 'from'");
  virtual void mistake(std::string_view key, std::string_view text) = 0;

  /// `braid_extension_NAME_what_total`, and the same without `_total`. They live as long as the node.
  ///   Metric& dropped = it.counter("dropped", "Messages over the limit.");
  virtual Metric& counter(std::string_view what, std::string_view about) = 0;
  virtual Metric& gauge(std::string_view what, std::string_view about) = 0;

  /// Where it runs, one or several of these: on each loop of each node, once on each node, or once in the cluster for
  /// each of so many shards. `start` is called on the instance's loop.
  ///   it.on_each_loop([](Host& host) { host.log("a loop begins"); });
  virtual void on_each_loop(std::function<void(Host&)> start) = 0;
  virtual void on_each_node(std::function<void(Host&)> start) = 0;
  virtual void at_each_shard(std::size_t shards, std::function<void(Shard&)> start) = 0;

  /// For groups of KIP-848 whose members ask for it, or for none. It runs on other threads, and may take its time.
  ///   it.assignor("same", [](Assignment&) {});
  virtual void assignor(std::string name, std::function<void(Assignment&)> assign) = 0;
  /// When its hooks fail, messages are refused and withheld unless `on_failure` is `pass`. Only a built-in extension
  /// has to say so: for any other this is the default.
  ///   it.fail_closed();
  virtual void fail_closed() = 0;

  // From version 2 on.

  /// Calls of over 10 ms are logged and counted, and never stop it: for one whose work matters more than that.
  ///   it.go_on_when_slow();
  virtual void go_on_when_slow() = 0;
  /// Its `on_request` also gets what is posted to /in/NAME, such as webhooks: see Request::is_of_anybody.
  ///   if (it.flag("webhook", false, "Whether /in/NAME is answered.")) it.take_requests_of_all();
  virtual void take_requests_of_all() = 0;

  // From version 3 on. Use it through `add_actor` of <braid/actor.hpp>.
  class Actors;
  virtual Actors& actors() = 0;

 protected:
  ~Definition() = default;
};

/// What BRAID_EXTENSION makes. Its first two fields stay as they are in all versions.
struct Entry {
  std::uint32_t version = kVersion;
  /// Standard libraries differ in these, and what one has made the other cannot read.
  std::uint32_t layout = sizeof(std::string) << 16 | sizeof(std::vector<char>) << 8 | sizeof(std::function<void()>);
  const char* name = nullptr;
  void (*define)(Definition&) = nullptr;
};

}  // namespace braid::ext

/// Only an extension that is linked into the broker finds this.
extern "C" [[gnu::weak]] bool braid_compile_in(const braid::ext::Entry* entry);

/// Once in a file that is loaded. NAME: small letters, digits and '_'. The function's body follows.
///   BRAID_EXTENSION(idle, Definition&) {}
#define BRAID_EXTENSION(NAME, DEFINITION)                                                              \
  static void braid_define(braid::ext::Definition&);                                                   \
  static constexpr braid::ext::Entry braid_entry{.name = #NAME, .define = braid_define};               \
  [[maybe_unused]] static const bool braid_is_in = braid_compile_in && braid_compile_in(&braid_entry); \
  extern "C" [[gnu::weak, gnu::visibility("default")]] const braid::ext::Entry* braid_extension() {    \
    return &braid_entry;                                                                               \
  }                                                                                                    \
  static void braid_define(DEFINITION)
