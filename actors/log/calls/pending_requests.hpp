// Braid, Apache-2.0.
//
// Requests that were sent over a channel and have no answer yet. They are sent again when their receiver is replaced.
// A request and the event that answers it have the same `number`.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/log/calls/channel.hpp"

namespace braid::calls {

template <class Request, class Event>
class PendingRequests {
 public:
  /// Returns false if the event is not of the kind that the request expects.
  using Answer = std::function<bool(Event&)>;
  struct Entry {
    Request request;
    Answer answer;
  };
  using Entries = std::map<std::uint64_t, Entry>;

  /// In the order of their numbers.
  const Entries& all() const { return entries_; }
  bool empty() const { return entries_.empty(); }

  const Request& add(Request request, Answer answer) {
    const std::uint64_t number = request.number;
    return entries_.emplace_hint(entries_.end(), number, Entry{std::move(request), std::move(answer)})->second.request;
  }
  Entry* find(std::uint64_t number) {
    const auto found = entries_.find(number);
    return found == entries_.end() ? nullptr : &found->second;
  }
  /// Ends the request with this answer. An answer to no pending request is ignored.
  bool finish(Event& event) {
    const auto entry = entries_.extract(event.number);
    return !entry || entry.mapped().answer(event);
  }
  void resend(Channel<Request>& channel) const {
    for (const auto& [number, entry] : entries_) channel.send(entry.request);
  }
  /// Removes the requests for which `matches` is true, and returns them without answering.
  template <class Matches>
  std::vector<Entry> extract_if(Matches matches) {
    std::vector<Entry> found;
    for (auto at = entries_.begin(); at != entries_.end();)
      matches(at->second.request) ? found.push_back(std::move(entries_.extract(at++).mapped())) : void(++at);
    return found;
  }
  void finish_all(const Event& event) {
    for (const auto& [number, entry] : std::exchange(entries_, {})) {
      Event its = event;
      entry.answer(its);
    }
  }

 private:
  Entries entries_;
};

/// The pending requests to one receiver, and the channel to it while there is one.
template <class Request, class Event>
class RequestChannel : public PendingRequests<Request, Event> {
 public:
  std::optional<ChannelEnds> ends() const { return channel_ ? std::optional(channel_->ends()) : std::nullopt; }
  /// Numbers of frames since the channel began.
  std::uint64_t sent() const { return channel_ ? channel_->sent() : 0; }
  std::uint64_t confirmed() const { return channel_ ? channel_->confirmed() : 0; }
  bool await_confirmation() const { return !channel_ || channel_->await_confirmation(); }

  /// `resend` has to follow, after whatever the new receiver needs first.
  void open(LogServices& services, ChannelKind<Request> kind, ChannelEnds ends) {
    channel_ = std::make_unique<Channel<Request>>(services, kind, ends);
  }
  void close() { channel_.reset(); }
  void resend() { PendingRequests<Request, Event>::resend(*channel_); }

  /// The frame is dropped while there is no channel.
  void send(Request frame) {
    if (channel_) channel_->send(std::move(frame));
  }
  void request(Request request, typename PendingRequests<Request, Event>::Answer answer) {
    send(this->add(std::move(request), std::move(answer)));
  }

 private:
  std::unique_ptr<Channel<Request>> channel_;
};

}  // namespace braid::calls
