// Braid, Apache-2.0.
//
// <braid/extension.hpp> as version 1 had it, without its comments. It never changes: what was built with it has to
// load.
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
inline constexpr std::uint32_t kVersion = 1;
struct Status {
  enum class Code : std::uint8_t {
    ok,
    denied,
    not_found,
    invalid,
    unavailable,
    unknown,
  };
  Code code = Code::ok;
  std::string text = {};
  explicit operator bool() const { return code == Code::ok; }
};
using Done = std::function<void(const Status&)>;
struct Header {
  std::string_view name, value;
};
class Client {
 public:
  virtual std::string_view protocol() const = 0;
  virtual std::string_view id() const = 0;
  virtual std::string_view user() const = 0;
  virtual std::string_view tenant() const = 0;
  virtual std::string_view address() const = 0;
  virtual std::vector<std::string> roles() const = 0;
  bool has_role(std::string_view role) const {
    for (const std::string& each : roles())
      if (each == role) return true;
    return false;
  }

 protected:
  ~Client() = default;
};
enum class Verdict : std::uint8_t {
  pass,
  drop,
  refuse,
  later,
};
class Postponed;
class Message {
 public:
  virtual const Client& client() const = 0;
  virtual std::string_view topic() const = 0;
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  virtual std::span<const Header> headers() const = 0;
  virtual std::string_view exchange() const = 0;
  virtual std::string_view queue() const = 0;
  virtual void set_topic(std::string topic) = 0;
  virtual void set_value(std::string value) = 0;
  virtual void set_header(std::string name, std::optional<std::string> value) = 0;
  virtual std::shared_ptr<Postponed> postpone() = 0;
  virtual bool is_will() const = 0;
  std::optional<std::string_view> header(std::string_view name) const {
    for (const Header& each : headers())
      if (each.name == name) return each.value;
    return std::nullopt;
  }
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
class Postponed {
 public:
  virtual Message& message() = 0;
  virtual void answer(Verdict verdict) = 0;

 protected:
  ~Postponed() = default;
};
struct Outgoing {
  std::string topic;
  std::optional<std::string> key = {};
  std::string value = {};
  std::vector<std::pair<std::string, std::string>> headers = {};
  bool retain = false;
};
struct Record {
  std::string_view topic, key, value;
  std::vector<Header> headers = {};
  std::int64_t time_ms = -1;
  std::int32_t partition = -1;
  std::int64_t offset = -1;
};
class Access {
 public:
  virtual void publish(Outgoing message, Done done = {}) = 0;
  virtual void append(Outgoing record, Done done = {}) = 0;
  virtual std::uint64_t subscribe(std::string filter, std::function<void(const Record&)> each, Done done = {}) = 0;
  using Read = std::function<void(const Status&, std::span<const Record>, std::int64_t next)>;
  virtual void read(std::string topic, std::int32_t partition, std::int64_t from, Read done) = 0;
  virtual std::int32_t partitions(std::string_view topic) = 0;
  virtual void create_topic(std::string name, std::int32_t partitions, Done done = {}) = 0;
  virtual void create_queue(std::string name, std::vector<std::string> binding_keys, Done done = {}) = 0;
  virtual std::uint64_t after(std::int64_t delay_ms, std::function<void()> work) = 0;
  virtual void cancel(std::uint64_t timer_or_subscription) = 0;
  virtual void offload(std::function<void()> work, std::function<void()> done) = 0;
  virtual std::int64_t now_us() const = 0;
  virtual std::int64_t time_ms() const = 0;
  virtual std::uint64_t random() = 0;
  virtual void log(std::string_view text) = 0;
  virtual void warn(std::string_view text) = 0;
  template <class T, class... Parts>
  T& keep(Parts&&... parts) {
    const auto made = std::make_shared<T>(std::forward<Parts>(parts)...);
    hold(made);
    return *made;
  }
  virtual void hold(std::shared_ptr<void> object) = 0;

 protected:
  ~Access() = default;
};
class Connection : public Access {
 public:
  virtual void on_data(std::function<std::size_t(std::string_view)> take) = 0;
  virtual void on_close(std::function<void()> closed) = 0;
  virtual void log_in(std::string user, std::string password, std::string client_id, Done done) = 0;
  virtual const Client& client() const = 0;
  virtual void write(std::string_view bytes) = 0;
  virtual void close() = 0;

 protected:
  ~Connection() = default;
};
struct Event {
  enum class Kind : std::uint8_t { connected, disconnected, subscribed, topic_created, topic_deleted, group_changed };
  Kind kind;
  const Client* client = nullptr;
  std::string_view name = {};
  std::string_view state = {};
};
struct Request {
  std::string method, path;
  std::map<std::string, std::string> query;
  std::string body, user;
};
struct Response {
  int status = 200;
  std::string body = {};
  bool is_json = false;
};
struct Credentials {
  std::string protocol, user, password, address;
};
struct Identity {
  std::vector<std::string> roles = {};
  std::string tenant = {};
};
struct Choice {
  struct Member {
    std::uint64_t id;
    bool is_connected, is_busy;
  };
  std::string_view filter, topic, value;
  std::span<const Member> members;
};
struct Assignment {
  struct Member {
    std::string id, rack;
  };
  struct Partition {
    std::string_view topic;
    std::int32_t index = 0;
    std::string_view rack;
    std::span<const std::uint32_t> readers;
    std::uint32_t member = 0;
  };
  std::string group;
  std::vector<Member> members;
  std::vector<Partition> partitions;
};
class Host : public Access {
 public:
  virtual std::int32_t node() const = 0;
  virtual std::size_t index() const = 0;
  virtual std::size_t count() const = 0;
  virtual void on_request(std::function<void(const Request&, std::function<void(Response)> respond)> answer) = 0;
  virtual void before_store(std::function<Verdict(Message&)> hook) = 0;
  virtual void before_delivery(std::function<Verdict(Message&)> hook) = 0;
  virtual void on_event(std::function<void(const Event&)> hook) = 0;
  using Vouch = std::function<void(std::optional<Identity>)>;
  virtual void authenticate(std::function<void(const Credentials&, Vouch answer)> source) = 0;
  virtual void choose_member(std::function<std::optional<std::size_t>(const Choice&)> strategy) = 0;
  virtual void on_connection(std::function<void(Connection&)> accepted) = 0;

 protected:
  ~Host() = default;
};
class Transaction {
 public:
  virtual std::optional<std::string> get(std::string_view key) const = 0;
  virtual void put(std::string key, std::optional<std::string> value) = 0;
  virtual void append(Outgoing record) = 0;
  virtual void advance(std::string_view topic, std::int32_t partition, std::int64_t next) = 0;

 protected:
  ~Transaction() = default;
};
class Shard : public Host {
 public:
  using State = std::map<std::string, std::string, std::less<>>;
  virtual const State& state() const = 0;
  virtual std::int64_t position(std::string_view topic, std::int32_t partition) const = 0;
  virtual void commit(std::function<void(Transaction&)> fill, Done done = {}) = 0;
  virtual void follow(std::string topic, std::function<void(const Record&, Transaction&)> each) = 0;

 protected:
  ~Shard() = default;
};
using Metric = std::atomic<std::int64_t>;
class Definition {
 public:
  virtual std::string_view name() const = 0;
  virtual void describe(std::string about) = 0;
  virtual std::string text(std::string_view key, std::string_view usual, std::string_view about) = 0;
  virtual bool flag(std::string_view key, bool usual, std::string_view about) = 0;
  virtual std::int64_t integer(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                               std::string_view about) = 0;
  virtual std::int64_t duration_ms(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                                   std::string_view about) = 0;
  virtual std::int64_t size_bytes(std::string_view key, std::int64_t usual, std::int64_t least, std::int64_t most,
                                  std::string_view about) = 0;
  virtual void mistake(std::string_view key, std::string_view text) = 0;
  virtual Metric& counter(std::string_view what, std::string_view about) = 0;
  virtual Metric& gauge(std::string_view what, std::string_view about) = 0;
  virtual void on_each_loop(std::function<void(Host&)> start) = 0;
  virtual void on_each_node(std::function<void(Host&)> start) = 0;
  virtual void at_each_shard(std::size_t shards, std::function<void(Shard&)> start) = 0;
  virtual void assignor(std::string name, std::function<void(Assignment&)> assign) = 0;
  virtual void fail_closed() = 0;

 protected:
  ~Definition() = default;
};
struct Entry {
  std::uint32_t version = kVersion;
  std::uint32_t layout = sizeof(std::string) << 16 | sizeof(std::vector<char>) << 8 | sizeof(std::function<void()>);
  const char* name = nullptr;
  void (*define)(Definition&) = nullptr;
};
}  // namespace braid::ext
extern "C" [[gnu::weak]] bool braid_compile_in(const braid::ext::Entry* entry);
#define BRAID_EXTENSION(NAME, DEFINITION)                                                              \
  static void braid_define(braid::ext::Definition&);                                                   \
  static constexpr braid::ext::Entry braid_entry{.name = #NAME, .define = braid_define};               \
  [[maybe_unused]] static const bool braid_is_in = braid_compile_in && braid_compile_in(&braid_entry); \
  extern "C" [[gnu::weak, gnu::visibility("default")]] const braid::ext::Entry* braid_extension() {    \
    return &braid_entry;                                                                               \
  }                                                                                                    \
  static void braid_define(DEFINITION)
