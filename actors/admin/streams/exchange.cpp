// Braid, Apache-2.0.
#include "actors/admin/streams/exchange.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/admin/streams/permissions.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/streams/calls.hpp"
#include "model/murmur2.hpp"

namespace braid::streams {
namespace {

/// A request waits this long for a leader whose index is loaded, and that long for an answer to one call.
constexpr std::int64_t kAwaitLeaderMs = 15'000, kAwaitAnswerMs = 10'000, kAskLeaderAgainMs = 50;
constexpr std::size_t kBytesOnLoop = 32 << 10;
constexpr int kCallsOfPage = 100;

bool may_repeat(const ReadStream&) {
  return true;
}
bool may_repeat(const WriteStream& request) {
  return request.producer || request.action == Action::pin || request.action == Action::unpin;
}

/// Returns how long the leader may wait for a message before it answers.
std::int64_t limit_wait(ReadStream& request, std::int64_t left_ms) {
  return request.wait_ms = std::clamp<std::int64_t>(left_ms, 0, request.wait_ms);
}
std::int64_t limit_wait(const WriteStream&, std::int64_t) {
  return 0;
}

/// A single node needs no timeouts and no addresses. The reply is posted, so that `take` never runs inside the callee.
template <class Request, class Take>
void call_on_this_loop(PinnedBase& session, LogServices& services, ShardId shard, const Request& request, Take take) {
  using Answer = Result<calls::ReplyTo<Request>, Errc>;
  auto resume = session.guard([take = std::move(take)](Errc error, const cluster::CallBody& body) {
    auto reply = error == Errc::none ? calls::decode<calls::ReplyTo<Request>>(body) : std::nullopt;
    reply ? take(Answer(std::move(*reply))) : take(Answer(Unexpected{error}));
  });
  const calls::Handler& handler = services.call_handlers[static_cast<std::size_t>(calls::CallOf<Request>::kind)];
  if (!handler) return resume(Errc::not_leader, cluster::CallBody());
  handler({.node = NodeId{services.settings.node_id}, .shard = shard, .partition = request.partition},
          calls::encode(request),
          [&loop = services.loop, resume = std::move(resume)](Errc error, cluster::CallBody body) mutable {
            loop.post([resume = std::move(resume), error, body = std::move(body)]() mutable { resume(error, body); });
          });
}

}  // namespace

struct Exchange::Gathering {
  Place place;
  ReadStream request;
  PageDone done;
  Page page = {};
  int calls = 0;

  void finish(Status status) {
    page.status = status;
    done(page);
  }
};

std::string position_fields(const Position& next, const Info& info) {
  return fmt::format("Stream-Next-Offset: {}\r\n{}", next.text(),
                     info.is_closed && next >= info.tail ? "Stream-Closed: true\r\n" : "");
}

Exchange::Exchange(Context context)
    : session_(context.session),
      services_(context.services),
      access_(std::move(context.caller), context.services),
      name_(std::move(context.name)),
      memory_(context.services.budget),
      reply_(std::move(context.reply)),
      expires_ms_(context.expires_ms) {
  access_.reach_all_leaders();
}

void Exchange::fail(int status, std::string_view code, std::string message, std::string fields) {
  AdminResponse response = error_response(status, code, std::move(message));
  response.fields = status == 429 || status == 503 ? "Retry-After: 1\r\n" : std::move(fields);
  answer(std::move(response));
}

void Exchange::fail(Status status) {
  switch (status) {
    case Status::not_found:
      return fail(404, "not_found", "there is no such stream");
    case Status::deleted:
      return fail(410, "deleted", "the stream has been deleted, and only its forks still read it");
    case Status::too_old:
      return fail(410, "offset_too_old", "retention has deleted the messages at this offset; -1 reads what is left");
    case Status::past_tail:
      return fail(400, "bad_request", "the offset is beyond the end of the stream");
    case Status::too_large:
      return fail(413, "too_large", "the messages exceed the topic's max.message.bytes");
    case Status::too_many_forks:
      return fail(409, "too_many_forks", "the source has too many forks, or is a fork of too many others");
    case Status::index_full:
      return fail(507, "index_full", "the index of streams has reached streams.max_index_size, or the tenant's share");
    case Status::overloaded:
      return fail(503, "overloaded", "too many requests wait for this partition; try again later");
    default:
      return fail(503, "storage_failed", "the stream's records cannot be read");
  }
}

bool Exchange::allow(Verb verb, const Name& name) {
  if (expires_ms_ != 0 && expires_ms_ <= wall_ms()) return fail(401, "not_authorized", "the token has expired"), false;
  if (allow_stream(access_, verb, name)) return true;
  const std::string user = access_.principal().name;
  answer(denial_at(kPathPrefix, user,
                   fmt::format("{} may not {} the stream {}/{}", user, to_string(verb), name.topic, name.key)));
  return false;
}

void Exchange::find_topic(const std::string& name, const std::function<void(const TopicRef&)>& found) {
  const auto look = [this, whole = access_.whole_topic(name)] {
    const TopicRef topic = services_.directory.find(whole);
    return topic && !topic->internal ? topic : nullptr;
  };
  if (const TopicRef topic = look(); topic || !access_.can_catch_up()) return found(topic);
  // Another node may have just created it.
  access_.catch_up(session_.guard(while_alive([look, found] { found(look()); })));
}

void Exchange::locate(const TopicRef& topic, const std::string& key, const std::function<void(const Place&)>& found) {
  const auto place_among = [&](std::size_t count) {
    return Place{topic, partition_for_key(key, static_cast<std::int32_t>(count)).value, key};
  };
  const std::vector<std::int32_t> earlier = topic->earlier_partition_counts();
  if (earlier.empty()) return found(place_among(topic->partitions.size()));
  // A stream stays where it began when its topic grows. The oldest place is asked first, and is last in the list.
  const auto places = std::make_shared<std::vector<Place>>(1, place_among(topic->partitions.size()));
  for (auto count = earlier.rbegin(); count != earlier.rend(); ++count)
    if (Place place = place_among(static_cast<std::size_t>(*count)); place.partition != places->back().partition)
      places->push_back(std::move(place));
  probe(places, found);
}

void Exchange::probe(const std::shared_ptr<std::vector<Place>>& places,
                     const std::function<void(const Place&)>& found) {
  if (places->size() == 1) return found(places->back());
  read(places->back(), {}, [this, places, found](const StreamRead& reply) {
    if (reply.status == Status::ok || reply.status == Status::deleted) return found(places->back());
    if (reply.status != Status::not_found) return fail(reply.status);
    places->pop_back();
    probe(places, found);
  });
}

void Exchange::find_stream(const Name& name, const std::function<void(const Place&)>& found) {
  find_topic(name.topic, [this, &name, found](const TopicRef& topic) {
    topic ? locate(topic, name.key, found) : fail(404, "not_found", "there is no topic '" + name.topic + "'");
  });
}

template <class Request, class Reply>
void Exchange::call_leader(ShardId shard, std::shared_ptr<Request> request, std::int64_t until_ms,
                           std::function<void(Reply&)> done) {
  const std::int64_t wait_ms = limit_wait(*request, until_ms - kAwaitLeaderMs - services_.loop.now_ms());
  const Request& sent = *request;
  auto take = while_alive([this, shard, until_ms, request = std::move(request),
                           done = std::move(done)](Result<Reply, Errc> reply) {
    if (reply) return done(*reply);
    if (reply.error() != Errc::not_leader && !may_repeat(*request))
      return fail(503, "unknown_outcome", "the partition's leader has changed or is slow; this may have been stored");
    if (!services_.find_shard(request->partition)) return fail(Status::not_found);
    if (services_.loop.now_ms() >= until_ms)
      return fail(503, "unavailable", "the partition has no leader, or its index is being loaded; try again");
    pause_ = session_.after(kAskLeaderAgainMs, while_alive([=, this] { call_leader(shard, request, until_ms, done); }));
  });
  if (services_.leader_of(shard) == cluster::kNoLeader) return take(Result<Reply, Errc>(Unexpected{Errc::not_leader}));
  if (!services_.is_replicated() && services_.has(shard) && !calls::encodes_local_calls())
    return call_on_this_loop(session_, services_, shard, sent, std::move(take));
  calls::call(&session_, services_, {shard}, sent, {wait_ms + kAwaitAnswerMs, 0}, std::move(take));
}

void Exchange::read(const Place& place, ReadStream request, std::function<void(StreamRead&)> done) {
  request.partition = place.placement().id;
  request.key = place.key;
  const std::int64_t until_ms = services_.loop.now_ms() + request.wait_ms + kAwaitLeaderMs;
  call_leader(place.placement().shard, std::make_shared<ReadStream>(std::move(request)), until_ms, std::move(done));
}

void Exchange::write(const Place& place, WriteStream request, std::function<void(StreamWritten&)> done) {
  request.partition = place.placement().id;
  request.key = place.key;
  call_leader(place.placement().shard, std::make_shared<WriteStream>(std::move(request)),
              services_.loop.now_ms() + kAwaitLeaderMs, std::move(done));
}

void Exchange::read_page(const Place& place, ReadStream request, PageDone done) {
  gather_own(std::make_shared<Gathering>(Gathering{place, std::move(request), std::move(done)}));
}

void Exchange::gather_own(const std::shared_ptr<Gathering>& it) {
  read(it->place, it->request, [this, it](StreamRead& reply) {
    if (reply.status != Status::ok) return it->finish(reply.status);
    it->page.info = std::move(reply.info);
    it->page.next = reply.next;
    if (const auto& source = it->page.info.config.source; source && reply.next < source->position)
      return gather_inherited(it, *source, source->position);
    add_to_page(it, it->place, reply.messages, [it] { it->finish(Status::ok); });
  });
}

void Exchange::gather_inherited(const std::shared_ptr<Gathering>& it, const Source& source, Position until) {
  const auto go_on_at = [this, it](Position next) {
    it->page.next = next;
    it->request.from = next;
    if (it->page.bytes > 0) it->request.wait_ms = 0;
    it->page.bytes >= it->request.max_bytes || it->calls >= kCallsOfPage ? it->finish(Status::ok) : gather_own(it);
  };
  const auto lose = [it, until, go_on_at] { it->request.skips_lost ? go_on_at(until) : it->finish(Status::too_old); };
  const auto said = name_within(access_.tenant(), source.topic);
  const Place place{services_.directory.find(source.topic), source.partition, source.key};
  if (!said || !place.topic || !place.topic->partition(PartitionIndex{source.partition})) return lose();
  // Whoever may write to the fork's topic can make it name any source, so the reader needs the right to that as well.
  if (!allow(Verb::replay, {std::string(*said), source.key})) return;
  ++it->calls;
  read(place,
       {.from = it->page.next,
        .until = until,
        .pin = source.pin,
        .max_bytes = it->request.max_bytes,
        .skips_lost = it->request.skips_lost},
       [=, this, generation = source.fork_generation](StreamRead& reply) {
         if (reply.status == Status::not_found || reply.status == Status::past_tail) return lose();
         if (reply.status != Status::ok) return it->finish(reply.status);
         if (reply.info.config.generation() >= generation) return lose();
         if (const auto& older = reply.info.config.source; older && it->page.next < older->position)
           return gather_inherited(it, *older, std::min(until, older->position));
         const Position next = reply.next > it->page.next ? reply.next : until;
         add_to_page(it, place, reply.messages, [go_on_at, next] { go_on_at(next); });
       });
}

void Exchange::add_to_page(const std::shared_ptr<Gathering>& it, const Place& place, const Bytes& messages,
                           const std::function<void()>& then) {
  if (messages.empty()) return then();
  it->page.bytes += messages.size();
  memory_.set(2 * it->page.bytes);
  if (!services_.delivery_hooks) return it->page.batches.push_back(messages), then();
  hook_pass_ = HookPass::begin(session_, access_, {Gate::Way::out, std::string(access_.name_of(*place.topic))},
                               messages, while_alive([this, it, then](HookedRecords passed) {
                                 if (passed.must_retry) return fail(503, "withheld", passed.reason);
                                 it->page.batches.push_back(std::move(passed.records));
                                 then();
                               }));
}

void Exchange::admit(const Place& place, const Bytes& batch, const std::function<void(HookedRecords&)>& done) {
  const kafka::OpenTopic topic = access_.open_records(Verb::write, access_.name_of(*place.topic));
  if (!topic) return topic.is_denied() ? fail(403, "denied", "no ACL allows this any more") : fail(Status::not_found);
  auto pass =
      braid::admit(session_, access_, topic, Feedback::refusals, batch, while_alive([this, done](HookedRecords passed) {
                     if (passed.denied != 0) return fail(403, "denied", passed.reason);
                     passed.must_retry ? fail(503, "withheld", passed.reason) : done(passed);
                   }));
  // Without a pass, this exchange may have ended by now.
  if (pass) hook_pass_ = std::move(pass);
}

void Exchange::pay(Direction direction, std::size_t bytes, const std::function<void()>& then) {
  if (access_.is_unlimited()) return then();
  access_.charge(&session_, direction, bytes, while_alive(then));
  if (!access_.is_over_quota(direction)) then();
}

void Exchange::work_on(std::size_t bytes, const std::function<void()>& work, const std::function<void()>& then) {
  if (bytes > kBytesOnLoop) return work_elsewhere(&session_, work, while_alive(then));
  work();
  then();
}

}  // namespace braid::streams
