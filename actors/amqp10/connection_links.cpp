// Braid, Apache-2.0.
//
// Sessions (2.5) and links (2.6): how they begin and end, and their flow. The broker answers on the client's channel
// and with its handle. What it ends itself is kept, without work, until the client has agreed.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "runtime/log.hpp"

namespace braid::amqp10 {

namespace {

/// Transfers that a session may send ahead. What holds a client back is its links' credit, and the socket.
constexpr std::uint32_t kIncomingWindow = 65536;
constexpr std::uint32_t kOutgoingWindow = INT32_MAX;
/// Of a connection: they all end in one handler when it does, and each takes some microseconds. Those that are refused
/// are kept until the client has detached them too.
constexpr std::size_t kMostLinks = 2048, kRefusedLinks = 1024;

/// What is left of `allowed`, which was counted from `seen` on, now that the count is `sent` (2.5.6, 2.6.7).
std::uint32_t left_of(std::uint32_t allowed, std::uint32_t seen, std::uint32_t sent) {
  const auto on_their_way = static_cast<std::uint32_t>(std::max(static_cast<std::int32_t>(sent - seen), 0));
  return allowed - std::min(allowed, on_their_way);
}

}  // namespace

// -- sessions ---------------------------------------------------------------------------------------------------------

void Connection::take_begin(std::uint16_t channel, const Begin& begin) {
  if (settings().max_channels != 0 && channel >= settings().max_channels)
    return fail({condition::framing_error, "a channel beyond channel-max"});
  if (begin.remote_channel || sessions_.contains(channel))
    return fail({condition::illegal_state, "a begin on a channel that is in use, or as an answer"});
  if (const amqp::Refusal refused = access_.count_channels(sessions_.size() + 1)) return fail(error_of(*refused));
  Session& session = *(sessions_[channel] = std::make_unique<Session>(channel, next_number_++));
  session.next_incoming_id = begin.next_outgoing_id;
  session.remote_window = begin.incoming_window;
  ++services_.metrics.amqp_channels;
  write(channel, Begin{channel, 0, kIncomingWindow, kOutgoingWindow, settings().max_consumers - 1});
}

void Connection::take_end(Session& session) {
  after_publishes([this, &session] {
    release(session);
    after_portions([this, &session] {
      const std::uint16_t channel = session.channel;
      if (!session.is_ending) write(channel, Ending{Descriptor::end});
      session.blocked.clear();
      while (!session.links.empty()) forget(*session.links.begin()->second);
      kept_bytes_ -= session.kept_bytes;
      sessions_.erase(channel);
      access_.count_channels(sessions_.size());
      --services_.metrics.amqp_channels;
    });
  });
}

void Connection::fail(Session& session, const Error& error) {
  if (std::exchange(session.is_ending, true)) return;
  BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", container_}}, "session {} ended: {}: {}",
                    session.channel, error.condition, error.description);
  release(session);
  write(session.channel, Ending{Descriptor::end, &error});
}

/// The client never had it whole, so it goes back whatever the default outcome is.
void Connection::give_back_unfinished(Session& session) {
  session.unfinished.reset();
  const std::uint64_t last = session.next_delivery - 1;
  session.unsettled.take_between(last, last, [this](const amqp::Held& held) {
    Outbound& of_link = find(held.consumer)->out;
    of_link.unsettled -= held.count;
    take_back(held,
              of_link.default_outcome == Settlement::requeue ? Settlement::requeue : Settlement::requeue_uncounted);
  });
  write_unfinished(session);
}

void Connection::release(Session& session) {
  if (session.unfinished) give_back_unfinished(session);
  // In one walk, where each link would have to look for its own.
  in_portions([this, &session] {
    return session.unsettled.take_all(runs_left_, [this](const amqp::Held& held) { settle_by_default(held); }) &&
           session.taken_back.take_all(runs_left_, [](const amqp::Held&) {});
  });
  for (const auto& [handle, link] : session.links) release(*link);
}

// -- links ------------------------------------------------------------------------------------------------------------

Link* Connection::find(LinkNumber number) {
  const auto found = links_.find(number);
  return found == links_.end() ? nullptr : found->second;
}

Link* Connection::find_attached(Session& session, std::uint32_t handle) {
  if (const auto found = session.links.find(handle); found != session.links.end()) return found->second.get();
  fail(session, {condition::unattached_handle, fmt::format("no link has the handle {}", handle)});
  return nullptr;
}

Link* Connection::find_named(bool is_outbound, std::string_view name) {
  const auto found = names_.find({is_outbound, name});
  return found == names_.end() ? nullptr : found->second;
}

void Connection::take_attach(Session& session, const Value& performative) {
  Bytes frame = Bytes::copy(performative.encoded());  // it may take a while
  Attach attach;
  if (!decode(Value::of(frame.view()), attach)) return fail({condition::decode_error, "a malformed attach"});
  if (attach.handle >= settings().max_consumers) return fail({condition::framing_error, "a handle beyond handle-max"});
  if (session.links.contains(attach.handle))
    return fail(session, {condition::handle_in_use, fmt::format("a link has the handle {}", attach.handle)});
  if (links_.size() >= kMostLinks + kRefusedLinks)
    return fail({condition::resource_limit_exceeded, "links that were refused are not detached"});
  if (Link* before = find_named(attach.is_receiver, attach.name))
    fail(*before, {condition::stolen, "a link of the same name was attached"});
  Link& link = *(session.links[attach.handle] = std::make_unique<Link>(session, next_number_++, attach));
  links_.emplace(link.number, &link);
  names_.emplace(std::pair(link.is_outbound, std::string_view(link.name)), &link);
  // With its names, and its consumer at a host.
  link.fixed_bytes = 2 * sizeof(Link) + frame.size();
  if (!link.is_outbound) link.delivery_count = attach.initial_delivery_count;
  touch(link);
  attaching_.reset(new Attaching{link, std::move(frame), attach});
  // Who resumes a link that it has stolen has to find all that this has held.
  if (names_.size() <= kMostLinks) return after_portions([this] { attach_terminus(); });
  refuse_attach(
      {condition::resource_limit_exceeded, fmt::format("a connection may have at most {} links", kMostLinks)});
}

/// Answered when what it published has arrived, and a subscription that it has closed is gone.
void Connection::take_detach(Link& link, bool closed) {
  if (link.kind == Link::Kind::messages && link.is_outbound) access_.announce_unsubscription(link.out.queue_name);
  const auto answer_detach = [this, &link, closed](const amqp::QueueDropped& dropped) {
    const Error error{condition::resource_locked, dropped.refusal ? dropped.refusal->text : ""};
    if (!link.is_detached) write(link.session.channel, Detach{link.handle, closed, dropped.refusal ? &error : nullptr});
    forget(link);
  };
  after_publishes([this, &link, closed, answer_detach] {
    const bool has_to_go = !link.is_detached && !link.own_queue.empty() && (closed || !link.own_queue_lasts);
    const std::string queue = std::exchange(link.own_queue, {});
    if (closed && link.in.ledger) link.in.ledger->close();
    link.is_suspended = !closed && !has_to_go;
    release(link);
    in_portions([this, &link, from_tag = std::uint64_t{0}]() mutable {
      return link.session.taken_back.take_of(link.number, from_tag, runs_left_, [](const amqp::Held&) {});
    });
    after_portions([this, &link, has_to_go, queue, answer_detach] {
      if (!has_to_go) return answer_detach({});
      define<amqp::QueueDropped>(
          amqp::DropQueue{vhost_->name(), queue, link.own_queue_lasts, false, access_.connection(id())}, answer_detach);
    });
  });
}

void Connection::fail(Link& link, const Error& error) {
  if (link.is_detached || link.session.is_ending) return;
  // A link is not detached before it is attached.
  if (attaching_ && &attaching_->link == &link) return void(attaching_->failure = error);
  BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", container_}}, "link detached: {}: {}", error.condition,
                    error.description);
  link.is_detached = true;
  release(link);
  write(link.session.channel, Detach{link.handle, true, &error});
}

void Connection::release(Link& link) {
  Session& session = link.session;
  if (find_named(link.is_outbound, link.name) == &link) names_.erase({link.is_outbound, link.name});
  if (const auto at = reply_links_.find(link.out.reply_address); at != reply_links_.end() && at->second == link.number)
    reply_links_.erase(at);
  if (session.unfinished && session.unfinished->link == link.number) give_back_unfinished(session);
  const Link::Kind kind = std::exchange(link.kind, Link::Kind::nothing);
  if (kind == Link::Kind::messages && link.is_outbound) stop_consuming(link);
  if (kind == Link::Kind::coordinator)
    for (auto at = transactions_.begin(); at != transactions_.end();) {
      const bool is_its = at->second.coordinator == link.number;
      if (is_its) roll_back(std::move(at->second));
      at = is_its ? transactions_.erase(at) : std::next(at);
    }
  link.in.unfinished.reset();
  std::string().swap(link.in.unfinished_bytes);
  link.out.replies.clear();
  touch(link);
  // An exclusive queue goes with the connection anyway.
  if (!is_open()) return;
  const auto drop = [this](std::string& queue) {
    const amqp::DropQueue request{vhost_->name(), std::exchange(queue, {}), false, false, access_.connection(id())};
    if (const auto definitions = access_.define(request))
      inquire<amqp::QueueDropped>(**definitions, request, [](const amqp::QueueDropped&) {});
  };
  if (!link.own_queue.empty() && !link.own_queue_lasts) drop(link.own_queue);
  if (!link.topic_marker.empty()) drop(link.topic_marker);
}

void Connection::forget(Link& link) {
  count_kept(link);
  kept_bytes_ -= link.kept_bytes;
  links_.erase(link.number);
  if (link.is_blocked) std::erase(link.session.blocked, link.number);
  const std::uint32_t handle = link.handle;
  link.session.links.erase(handle);
}

// -- flow -------------------------------------------------------------------------------------------------------------

void Connection::take_flow(Session& session, const Flow& flow) {
  session.remote_window = left_of(flow.incoming_window, flow.next_incoming_id.value_or(0), session.next_outgoing_id);
  write_unfinished(session);
  Link* link = flow.handle ? find_attached(session, *flow.handle) : nullptr;
  if (flow.handle && (!link || link->is_detached)) return;
  if (link && link->is_outbound) {
    const Value transaction = flow.properties.find("txn-id");
    if (!transaction.is_null() && !find_transaction(transaction.bytes()))
      return fail(*link, {condition::unknown_transaction, "no such transaction"});
    link->out.transaction = transaction.bytes();
  }
  if (link && link->is_outbound && flow.link_credit) {
    const std::uint32_t credit = left_of(*flow.link_credit, flow.delivery_count.value_or(0), link->delivery_count);
    take_credit(*link, link->is_incomplete ? 0 : credit, flow.drain);
  } else if (link && !link->is_outbound && flow.delivery_count) {
    link->credit = left_of(link->credit, link->delivery_count, *flow.delivery_count);
    link->delivery_count = *flow.delivery_count;
  }
  if (link) touch(*link);
  if (flow.echo) write_flow(session, link, flow.drain);
}

void Connection::write_flow(Session& session, const Link* link, bool drain) {
  Flow flow;
  flow.next_incoming_id = session.next_incoming_id;
  flow.incoming_window = kIncomingWindow;
  flow.next_outgoing_id = session.next_outgoing_id;
  flow.outgoing_window = kOutgoingWindow;
  if (link) {
    flow.handle = link->handle;
    flow.delivery_count = link->delivery_count;
    flow.link_credit = link->in.is_stopped ? 0 : link->credit;
    flow.drain = drain && link->is_outbound;
  }
  session.received_since_flow = 0;
  write(session.channel, flow);
}

}  // namespace braid::amqp10
