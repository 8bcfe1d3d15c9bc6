// Braid, Apache-2.0.
#include "actors/extensions/actors/actor_shard.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <braid/encoding.hpp>
#include <stdexcept>
#include <utility>

#include "actors/extensions/actors/shard_protocol.hpp"
#include "actors/extensions/shard.hpp"

namespace braid {

ActorShard::ActorShard(ExtensionInstance& instance, ext::Shard& shard, ShardState& state)
    : catalog_(*instance.code.actors),
      shard_(shard),
      activations_(catalog_, shard, instance.services.budget),
      outbox_(state.values(), shard.count()),
      dispatcher_(shard, activations_, outbox_, catalog_.mailbox_bytes,
                  [this](std::size_t turns) { note_transaction(turns); }),
      context_{instance, state, dispatcher_} {
  ext::Broker& broker = shard.broker();
  const ext::Broker::Labels labels{{"shard", std::to_string(shard.index())}};
  handled_ = broker.counter("actor_messages", "Messages that actors have handled and committed.", labels);
  active_ = broker.gauge("actors_active", "Actors that are loaded.", labels);
  unsent_bytes_ = broker.gauge("actor_mailbox_bytes", "What actors have sent and has not arrived yet.", labels);
  std::map<std::string, std::int32_t> topics = catalog_.topics;
  // Without a topic, messages under the filter would not be stored. A route names its own.
  for (const ActorCatalog::Feed& feed : catalog_.feeds)
    if (const auto storing = broker.topics_storing(feed.filter); !feed.filter.empty() && storing.size() == 1)
      topics.try_emplace(storing.front(), static_cast<std::int32_t>(shard.count()));
  shard.after(0, [this, topics] { create_topics(topics); });
}

void ActorShard::create_topics(std::map<std::string, std::int32_t> missing) {
  constexpr std::int64_t kLookAgainMs = 20, kCreateAgainMs = 500;
  std::erase_if(missing, [this](const auto& each) { return context_.instance.services.directory.find(each.first); });
  if (missing.empty()) return start();
  const auto [name, partitions] = *missing.begin();
  shard_.create_topic(name, partitions, [this, missing](const ext::Status& status) mutable {
    if (!status) shard_.warn(fmt::format("cannot create the topic '{}': {}", missing.begin()->first, status.text));
    if (status.code == ext::Status::Code::denied) missing.erase(missing.begin());
    shard_.after(status ? kLookAgainMs : kCreateAgainMs, [this, missing] { create_topics(missing); });
  });
}

void ActorShard::start() {
  shard_.on_request([this](const ext::Request& request, const RespondToShard& respond) {
    try {
      take_request(request, respond);
    } catch (const std::runtime_error& mistake) {
      respond({actor_response::kMalformed, mistake.what()});
    }
  });
  follow_feeds();
  shard_.broker().on_topics_changed([this] { follow_feeds(); });
  note_transaction(0);
  unload_idle();
}

void ActorShard::follow_feeds() {
  for (const ActorCatalog::Feed& feed : catalog_.feeds)
    for (const std::string& topic :
         feed.filter.empty() ? std::vector{feed.topic} : shard_.broker().topics_storing(feed.filter)) {
      TopicFeeds& feeds = feeds_[topic];
      if (feeds.empty()) follow_for_actors(context_, topic, feeds);
      if (std::ranges::count(feeds, &feed) == 0) feeds.push_back(&feed);
    }
}

void ActorShard::take_request(const ext::Request& request, const RespondToShard& respond) {
  if (request.method == kCallMethod)
    return calls_.is_full() ? respond({actor_response::kMailboxFull, "the mailbox of the actor's shard is full"})
                            : calls_.accept(request.body, respond);
  if (request.method != kMailMethod) return respond({404, "the shards of actors take no HTTP requests\n"});
  std::string_view body = request.body;
  const std::uint64_t sender = ext::encoding::read_number(body), first = ext::encoding::read_number(body);
  if (sender >= shard_.count()) ext::encoding::fail_as_malformed();
  mail_.try_emplace(sender, context_, sender).first->second.accept(first, body, respond);
}

void ActorShard::note_transaction(std::size_t turns) {
  activations_.unload(shard_.now_us() / 1000);
  *handled_ += static_cast<std::int64_t>(turns);
  *active_ = static_cast<std::int64_t>(activations_.size());
  *unsent_bytes_ = static_cast<std::int64_t>(outbox_.bytes());
  courier_.wake();
  timers_.wake();
}

void ActorShard::unload_idle() {
  const bool has_more = activations_.unload(shard_.now_us() / 1000);
  *active_ = static_cast<std::int64_t>(activations_.size());
  shard_.after(has_more ? 0 : catalog_.idle_ms / 2, [this] { unload_idle(); });
}

}  // namespace braid
