// Braid, Apache-2.0.
//
// What an operator sees of the connection, and can do to it.
#include "actors/amqp/session.hpp"

namespace braid::amqp {

bool Session::describe_client(ClientFacts& facts, bool with_details) {
  if (!is_open()) return false;
  access_.describe(facts);
  facts.version = "0-9-1";
  facts.client_id = client_name_;
  facts.vhost = vhost_->name();
  facts.keep_alive_s = heartbeat_s_;
  facts.channel_count = channels_.size();
  facts.consumer_count = consumers_.size();
  if (!with_details) return true;
  facts.in_flight = 0;
  for (const auto& [number, channel] : channels_) {
    *facts.in_flight += channel->unacknowledged.size();
    if (facts.channels.size() < ClientFacts::kMostDetails)
      facts.channels.push_back({number, channel->prefetch, channel->prefetch_all, channel->consumers.size(),
                                channel->unacknowledged.size(), channel->confirming, channel->transaction != nullptr,
                                channel->confirming ? channel->confirms.next() - channel->confirms.first() : 0});
  }
  for (const auto& [number, consumer] : consumers_) {
    if (facts.consumers.size() == ClientFacts::kMostDetails) break;
    const auto place = vhost_->find_queue(consumer->queue_name);
    facts.consumers.push_back({consumer->tag, consumer->queue_name, consumer->channel, consumer->prefetch,
                               !consumer->no_ack, consumer->exclusive, consumer->timeout_ms,
                               place && place->single_active_consumer});
  }
  return true;
}

void Session::kick(std::string_view reason) {
  enter([&] { turn([&] { fail_connection(ReplyCode::connection_forced, reason); }); });
}

}  // namespace braid::amqp
