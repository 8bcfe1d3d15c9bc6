// Braid, Apache-2.0.
//
// Typed calls to the leader of a shard, which may be this node or another. README.md has the rules.
#pragma once

#include "actors/log/calls/messages.hpp"
#include "actors/log/services.hpp"
#include "model/result.hpp"
#include "runtime/pinned.hpp"

namespace braid::calls {

/// Specialize it for each request, with its `kind` and its `Reply`.
template <class Request>
struct CallOf;
template <Kind its_kind, class ItsReply>
struct CallTraits {
  static constexpr Kind kind = its_kind;
  using Reply = ItsReply;
};
template <class Request>
using ReplyTo = typename CallOf<Request>::Reply;

/// These are compiled once for each struct, next to its list of fields (fields.hpp).
template <class T>
cluster::CallBody encode(const T& value);
template <class T>
std::optional<T> decode(const cluster::CallBody& body);

/// Whether the test switch is on that makes a single node use calls, and encode them as frames.
bool encodes_local_calls();

/// `take` runs in the context of `self`, and returns false if the body is malformed.
void send_call(PinnedBase* self, LogServices& services, CallShard call, std::function<bool(const ShardAnswered&)> take);

/// From any loop. `done` runs once, in the context of `self`.
template <class Request>
void call(PinnedBase* self, LogServices& services, Target target, const Request& request, Patience patience,
          std::type_identity_t<std::function<void(Result<ReplyTo<Request>, Errc>)>> done) {
  send_call(self, services, {target, CallOf<Request>::kind, encode(request), patience},
            [done = std::move(done)](const ShardAnswered& answer) {
              if (answer.error != Errc::none) return done(Unexpected{answer.error}), true;
              auto reply = decode<ReplyTo<Request>>(answer.body);
              const bool is_sound = reply.has_value();
              is_sound ? done(*std::move(reply)) : done(Unexpected{Errc::unknown_outcome});
              return is_sound;
            });
}

/// Sends a call once, and ignores its outcome.
template <class Request>
void notify(LogServices& services, ShardId shard, const Request& request) {
  constexpr Patience once{1000, 0};
  tell_from_outside(services.hosts[services.loop_of(shard)],
                    CallShard{{shard}, CallOf<Request>::kind, encode(request), once});
}

template <class Request>
class Responder {
 public:
  explicit Responder(Respond respond) : respond_(std::move(respond)) {}
  void reply(const ReplyTo<Request>& reply) const { respond_(Errc::none, encode(reply)); }
  /// The call may succeed when it is resent, perhaps to another leader.
  void refuse(Errc error) const { respond_(error, {}); }

 private:
  Respond respond_;
};

/// Makes `self` the handler of this kind of calls, for the shards of its loop.
template <class Request>
void serve(PinnedBase* self, LogServices& services,
           std::function<void(const Caller&, Request&, const Responder<Request>&)> handle) {
  services.call_handlers[static_cast<std::size_t>(CallOf<Request>::kind)] =
      [handle = self->guard(std::move(handle))](const Caller& caller, const cluster::CallBody& body,
                                                Respond respond) mutable {
        auto request = decode<Request>(body);
        if (request) handle(caller, *request, Responder<Request>(std::move(respond)));
        return request.has_value();
      };
}

}  // namespace braid::calls
