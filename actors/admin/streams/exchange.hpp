// Braid, Apache-2.0.
//
// One request to /streams, until it is answered. It runs in the context of its HTTP session, which owns it, and calls
// the leader of the stream's partition. Reading and writing derive from it.
#pragma once

#include <functional>
#include <memory>

#include "actors/access/intake.hpp"
#include "actors/access/kafka_access.hpp"
#include "actors/access/services.hpp"
#include "actors/admin/routes.hpp"
#include "actors/admin/streams/request.hpp"

namespace braid::streams {

class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  struct Context {
    PinnedBase& session;
    Services& services;
    Caller caller;  ///< It has no connection.
    Name name;
    AdminAnswer reply;
    std::int64_t expires_ms = 0;  ///< The time at which the request's token ends, or 0.
  };

  explicit Exchange(Context context);
  virtual ~Exchange() { access_.leave(); }
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  virtual void start() = 0;

 protected:
  struct Place {
    TopicRef topic;
    std::int32_t partition = 0;
    std::string key;

    const PartitionPlacement& placement() const { return topic->partitions[static_cast<std::size_t>(partition)]; }
  };
  /// Messages of a stream, which may come from several streams if it is a fork.
  struct Page {
    Status status = Status::ok;
    Info info = {};
    std::vector<Bytes> batches = {};
    std::size_t bytes = 0;
    Position next = {};
  };
  using PageDone = std::function<void(Page&)>;

  /// Wraps a callback, so that it is dropped if the session has let go of this exchange.
  template <class Callback>
  auto while_alive(Callback callback) {
    return [weak = weak_from_this(), callback = std::move(callback)](auto&&... arguments) {
      if (const auto self = weak.lock()) callback(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  // Where one of these fails, it answers the request, and its callback does not run.

  bool allow(Verb verb, const Name& name);
  /// `found` gets null if there is no such topic.
  void find_topic(const std::string& name, const std::function<void(const TopicRef&)>& found);
  /// Finds the partition that has the stream, or else the one in which it would be created.
  void locate(const TopicRef& topic, const std::string& key, const std::function<void(const Place&)>& found);
  /// Does both.
  void find_stream(const Name& name, const std::function<void(const Place&)>& found);
  void read(const Place& place, ReadStream request, std::function<void(StreamRead&)> done);
  void write(const Place& place, WriteStream request, std::function<void(StreamWritten&)> done);
  /// As `read`, but it follows forks to their sources, and shows the messages to the delivery hooks.
  void read_page(const Place& place, ReadStream request, PageDone done);
  void admit(const Place& place, const Bytes& batch, const std::function<void(HookedRecords&)>& done);
  /// Draws from the user's quota, and goes on when that allows it.
  void pay(Direction direction, std::size_t bytes, const std::function<void()>& then);
  /// Runs `work` on another thread if it has many bytes to look at. It must own what it touches.
  void work_on(std::size_t bytes, const std::function<void()>& work, const std::function<void()>& then);

  virtual void answer(AdminResponse response) { reply_(std::move(response)); }
  void fail(int status, std::string_view code, std::string message, std::string fields = {});
  /// For the outcomes that reads and writes share.
  void fail(Status status);
  std::int64_t wall_ms() const { return services_.loop.wall_clock().value; }

  PinnedBase& session_;
  Services& services_;
  kafka::Access access_;
  const Name name_;
  BudgetShare memory_;

 private:
  struct Gathering;
  template <class Request, class Reply>
  void call_leader(ShardId shard, std::shared_ptr<Request> request, std::int64_t until_ms,
                   std::function<void(Reply&)> done);
  void probe(const std::shared_ptr<std::vector<Place>>& places, const std::function<void(const Place&)>& found);
  void gather_own(const std::shared_ptr<Gathering>& it);
  void gather_inherited(const std::shared_ptr<Gathering>& it, const Source& source, Position until);
  void add_to_page(const std::shared_ptr<Gathering>& it, const Place& place, const Bytes& messages,
                   const std::function<void()>& then);

  const AdminAnswer reply_;
  const std::int64_t expires_ms_;
  Timer pause_;
  std::shared_ptr<HookPass> hook_pass_;
};

/// Returns the lines `Stream-Next-Offset` and, at the end of a closed stream, `Stream-Closed`.
std::string position_fields(const Position& next, const Info& info);

std::shared_ptr<Exchange> make_reading(Exchange::Context context, ReadOptions options, bool is_head);
/// The action is `create`, `append` or `remove`. `url` is that of the stream.
std::shared_ptr<Exchange> make_writing(Exchange::Context context, Action action, WriteOptions options, std::string body,
                                       std::string url);

}  // namespace braid::streams
