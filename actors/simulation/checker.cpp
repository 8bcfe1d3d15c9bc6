// Braid, Apache-2.0.
#include "actors/simulation/checker.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "cluster/leases/incarnations.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::simulation {
namespace {

constexpr int kMostOfARule = 3;
/// docs/cluster.md: a leader that is cut off delivers what it has, until it lets its clients go.
constexpr std::int64_t kDeposedMs = 6000;

bool takes_part_once(const ClientPlan& client) {
  return client.protocol == Protocol::kafka || client.protocol == Protocol::streams || client.reads_log() ||
         (client.protocol == Protocol::mqtt && client.qos == 2 && !client.will);
}

/// Not from Kafka to a session (docs/mqtt.md). A member begins where another has committed, not where that was.
bool is_promised_once(const ClientPlan& writer, const ClientPlan& reader) {
  return takes_part_once(writer) && takes_part_once(reader) && !reader.member &&
         (reader.reads_log() || (writer.protocol == Protocol::mqtt && writer.is_at_edge == reader.is_at_edge));
}

/// A topic has other offsets on each side of a link.
std::string topic_as_seen(const std::string& topic, const ClientPlan& client) {
  return client.is_at_edge ? topic + " at the edge" : topic;
}

std::string reader_of_queue(const std::string& queue) {
  return "the queue " + queue;
}

std::string name_of_reader(const ClientPlan& client) {
  if (client.protocol == Protocol::amqp) return reader_of_queue(client.address);
  if (client.member) return "the group " + client.group + " of " + client.address;
  return client.filter() != client.address ? client.address : client.name;
}

}  // namespace

Checker::Checker(const Scenario& scenario) : scenario_(scenario) {
  for (const ClientPlan& client : scenario.clients) {
    clients_[client.name] = &client;
    if (client.publishes || client.denial != Denial::none) continue;
    Reader& reader = reader_of(client);
    if (reader.clients++ == 0 || client.qos < reader.plan->qos) reader.plan = &client;
    if (client.from_ms != 0 || client.has_transient_queue()) reader.sent_before_all = SIZE_MAX;
  }
  for (const ClientPlan& client : scenario.clients)
    if (const auto found = readers_.find(reader_of_queue(client.dead_letters)); found != readers_.end())
      found->second.takes_dead_letters = true;
}

Checker::Reader& Checker::reader_of(const ClientPlan& client) {
  return readers_[name_of_reader(client)];
}

bool Checker::is_promised(const ClientPlan& writer, const ClientPlan& reader) const {
  if (!scenario_.can_reach(writer, reader)) return false;
  if (reader.is_bound_to_topics() && writer.protocol != Protocol::amqp) return true;
  if (writer.protocol == Protocol::amqp || reader.protocol == Protocol::amqp)
    return writer.protocol == reader.protocol &&
           (writer.exchange.empty() ? writer.address == reader.address : writer.exchange == reader.exchange);
  const std::string name = writer.mqtt_name();
  if (reader.names_whole_topic()) return writer.topic() == reader.address;
  // The other writers do not choose the key's partition.
  if (reader.protocol == Protocol::streams) return !writer.names_whole_topic() && name == reader.address;
  return mqtt::matches(reader.filter(), name) && (reader.retain ? writer.retain : reader.qos > 0);
}

/// docs/kafka.md: who has read from the beginning to the end knows the newest value of each key, or that it has none.
/// docs/cluster.md: what is in memory goes with the term of its leader.
bool Checker::may_be_gone(const Message& message, const Reader& reader) const {
  if (is_in_memory(message)) return message.number <= sent_before_calm_;
  if (message.key.empty()) return false;
  const Key key{message.partition, message.key};
  if (const auto known = reader.newest.find(key); known != reader.newest.end()) {
    if (known->second->number > message.number) return true;
    if (!known->second->is_tombstone) return false;
  }
  const auto deletes_it = [&](const Message* each) { return each->number >= message.number && !each->is_aborted; };
  return tombstones_.contains(key) && std::ranges::any_of(tombstones_.at(key), deletes_it);
}

void Checker::see_extension_output(std::string_view to, std::string_view value) {
  extension_outputs_[std::string(value.substr(0, value.find_last_not_of(' ') + 1))].emplace(to);
}

/// An extension may send a copy of a client's message. The copy is told from the original by where it arrives.
bool Checker::is_extension_output(const Event& event, const ClientPlan& reader) const {
  const auto output = extension_outputs_.find(event.value);
  if (output == extension_outputs_.end()) return false;
  const auto original = messages_.find(event.value);
  if (original == messages_.end() || !is_promised(*original->second.writer, reader)) return true;
  if (reader.protocol == Protocol::mqtt && event.to != original->second.writer->mqtt_name()) return true;
  // Otherwise the reader gets both at one address, and the one that comes first counts as the original.
  const auto arrives_here = [&](const std::string& to) {
    return reader.is_bound_to_topics() || to == event.to || to.substr(0, to.find('/')) == event.to;
  };
  const auto first = original->second.place;
  const bool is_elsewhere = event.offset >= 0 ? first && *first != Place{event.to, event.partition, event.offset}
                                              : readers_.at(name_of_reader(reader)).seen.contains(event.value);
  return is_elsewhere && std::ranges::any_of(output->second, arrives_here);
}

void Checker::violate(std::string_view rule, const std::string& text) {
  if (!scenario_.ignored.contains(rule) && ++told_[rule] <= kMostOfARule)
    violations_.push_back(fmt::format("{}: {}", rule, text));
}

void Checker::see(const Event& event) {
  using enum Event::Kind;
  if (event.kind == leads) {
    sent_before_calm_ = SIZE_MAX;
    former_lease_ends_ms_ = event.ms + leases::kLeaseMs;
    // The run looks for a new service host only now and then, so that may have acknowledged some already.
    constexpr std::int64_t kNoticedWithinMs = 100;
    for (auto& [_, message] : messages_)
      if (message.writer->protocol != Protocol::amqp)
        message.may_be_routed_again |=
            !message.is_acknowledged || event.ms - message.acknowledged_ms <= kNoticedWithinMs;
  }
  const ClientPlan* client = clients_.contains(event.client) ? clients_.at(event.client) : nullptr;
  if (client && client->denial != Denial::none) {
    // What it sends is unknown to the checker, so a reader that gets it has got something invented.
    if (event.kind == received || event.kind == retained || event.kind == acknowledged)
      violate("leaked", fmt::format("{} is served with {} at {} ms", event.client, event.value, event.ms));
    return;
  }
  if (event.kind == acknowledged) formed_at_ms_ = std::min(formed_at_ms_, event.ms + kLearnOfLeaderMs);
  // A node that knows of no leader yet sends Kafka's clients on to the other nodes.
  const bool is_too_early = client && client->protocol == Protocol::kafka && event.ms < formed_at_ms_;
  if (scenario_.checks_undisturbed && !is_too_early)
    if (const auto violation = undisturbed_.see(event, client && client->will)) violate(kUndisturbed, *violation);
  if (!client) return;
  if (event.kind == sent) see_sent(event, *client);
  if (event.kind == sent && client->protocol != Protocol::amqp && event.ms < former_lease_ends_ms_)
    messages_.at(event.value).may_be_routed_again = true;
  if (event.kind == acknowledged) see_acknowledged(event);
  if (event.kind == aborted) messages_.at(event.value).is_aborted = true;
  if (event.kind == rewound && client->publishes) sent_before_calm_ = messages_.size();
  if (client->publishes) return;

  if ((event.kind == received || event.kind == retained) && is_extension_output(event, *client)) return;
  Reader& reader = reader_of(*client);
  if (event.kind == connected || event.kind == disconnected) see_connection(event, reader);
  if (reader.stale && event.ms > reader.stale->ms + kDeposedMs) judge_stale(reader);
  if (event.kind == subscribed) {
    reader.acknowledged_when_asked = reader.acknowledged;
    reader.sent_before_it = messages_.size();
    reader.sent_before_all = std::min(reader.sent_before_all, messages_.size());
  }
  if (event.kind == received && client->protocol == Protocol::amqp) see_consumer(event, reader);
  if (event.kind == received) see_received(event, reader);
  if (event.kind == rejected) see_rejected(event);
  if (event.kind == accepting) {
    reader.seen.insert(event.value);
    reader.owed.erase(event.value);
  }
  if (event.kind == accepted) see_accepted(event, reader);
  if (event.kind == committed && event.generation > 0) see_generation(event, reader);
  if (event.kind == retained) see_retained(event, reader);
  if (event.kind == rewound) {
    reader.owed.merge(reader.seen);
    reader.seen.clear();
    reader.last.clear();
    reader.newest.clear();
  }
  if (event.kind == committed)
    reader.committed[event.partition] = std::max(reader.committed[event.partition], event.offset);
  if (const auto known = reader.committed.find(event.partition);
      event.kind == resumed && known != reader.committed.end() && event.offset < known->second)
    violate("forgotten", fmt::format("offset {} of partition {} was committed, and {} is told {} at {} ms",
                                     known->second, event.partition, event.client, event.offset, event.ms));
}

void Checker::see_connection(const Event& event, Reader& reader) {
  if (event.kind == Event::Kind::connected) return void(reader.nodes[event.client] = event.node);
  reader.stale.reset();
  reader.nodes.erase(event.client);
  reader.was_disturbed = true;
  if (reader.active == event.client) reader.active.clear();
  if (!reader.plan->has_transient_queue()) return;
  // Its queue goes with all that is in it.
  reader.owed.clear();
  reader.sent_before_all = SIZE_MAX;
}

/// A consumer on a healthy node keeps its messages and its rank, whatever happens to the leader of its queue.
void Checker::see_consumer(const Event& event, Reader& reader) {
  const auto is_healthy = [&](const std::string& client) {
    return scenario_.checks_undisturbed && reader.nodes.contains(client) &&
           undisturbed_.is_healthy(reader.nodes.at(client), event.ms);
  };
  reader.was_disturbed |= !is_healthy(event.client);
  for (const auto& [client, node] : reader.nodes) reader.was_disturbed |= !is_healthy(client);
  if (!is_healthy(event.client) || !scenario_.has_single_active_consumer(reader.plan->address)) return;
  if (const std::string before = std::exchange(reader.active, event.client);
      before != event.client && is_healthy(before))
    violate("conflict", fmt::format("{} gets {} at {} ms, while {} is the single active consumer", event.client,
                                    event.value, event.ms, before));
}

void Checker::see_sent(const Event& event, const ClientPlan& writer) {
  const Message first{&writer, messages_.size() + 1, event.partition, event.transaction, event.key, event.is_tombstone};
  const auto [at, is_new] = messages_.try_emplace(event.value, first);
  at->second.was_sent_again |= event.is_again;
  if (is_new && event.is_tombstone) tombstones_[Key{event.partition, event.key}].push_back(&at->second);
}

void Checker::see_acknowledged(const Event& event) {
  Message& message = messages_.at(event.value);
  message.is_acknowledged = true;
  message.acknowledged_ms = event.ms;
  if (event.offset >= 0) {
    see_place(event.value, {topic_as_seen(event.to, *message.writer), event.partition, event.offset});
    // Of one writer only: a leader that is cut off still gives out offsets in memory, to others.
    const std::int64_t last = std::exchange(last_offsets_[{message.writer, event.partition}], event.offset);
    if (event.offset < last)
      violate("reordered",
              fmt::format("{} is given offset {} behind {} at {} ms", event.value, event.offset, last, event.ms));
  }
  for (auto& [_, reader] : readers_) {
    const bool is_for_it = is_promised(*message.writer, *reader.plan) || reader.dead_letters.contains(event.value);
    if (!is_for_it || message.number <= reader.sent_before_all) continue;
    if (reader.plan->retain) {
      reader.acknowledged[message.writer] = message.number;
      std::erase_if(reader.owed,
                    [&](const std::string& value) { return messages_.at(value).writer == message.writer; });
    }
    if (!reader.seen.contains(event.value)) reader.owed.insert(event.value);
  }
}

void Checker::see_place(const std::string& value, const Place& place) {
  const auto& [topic, partition, offset] = place;
  if (const std::string& other = values_.try_emplace(place, value).first->second; other != value)
    violate("conflict", fmt::format("offset {} of {}/{} is {} and {}", offset, topic, partition, other, value));
  Message& message = messages_.at(value);
  if (!message.place) message.place = place;
  if (message.place != place && std::get<0>(*message.place) == topic && takes_part_once(*message.writer) &&
      !is_in_memory(message))
    violate("doubled", fmt::format("{} is at the offsets {} and {}", value, std::get<2>(*message.place), offset));
}

void Checker::see_received(const Event& event, Reader& reader) {
  const auto wrong = [&](std::string_view rule, std::string_view why) {
    violate(rule, fmt::format("{} gets {} at {} ms, {}", event.client, event.value, event.ms, why));
  };
  const auto found = messages_.find(event.value);
  if (found == messages_.end()) return wrong("invented", "which nobody has sent");
  const Message& message = found->second;
  const bool is_queue = reader.plan->protocol == Protocol::amqp;
  if (message.is_aborted) wrong("aborted", "whose transaction was");
  if (event.key != message.key || event.is_tombstone != message.is_tombstone) wrong("invented", "not as it was sent");
  if (!message.key.empty()) reader.newest[Key{message.partition, message.key}] = &message;
  if (event.offset >= 0) see_place(event.value, {topic_as_seen(event.to, *reader.plan), event.partition, event.offset});
  if (reader.plan->sharing == Sharing::share) return;  // it is owed until it is accepted, in any order
  reader.owed.erase(event.value);
  // What is sent again to the next service host is there again, and members may read from both.
  if (is_in_memory(message)) return void(reader.seen.insert(event.value));
  // Dead letters come in the order of their deaths.
  if (reader.takes_dead_letters && !is_promised(*message.writer, *reader.plan)) {
    if (!reader.dead_letters.contains(event.value)) wrong("invented", "which nobody has rejected");
    // What its publisher has sent again may have been in the first queue twice.
    const bool may_be_twice = event.is_again || message.was_sent_again || message.may_be_routed_again;
    if (!reader.seen.insert(event.value).second && !may_be_twice && !reader.was_disturbed)
      wrong("doubled", "as a dead letter for the second time");
    return;
  }
  if (!reader.seen.insert(event.value).second) {
    if (is_promised_once(*message.writer, *reader.plan)) wrong("doubled", "for the second time");
    // Wills, transactions and appends to streams are sent again by the broker.
    const bool may_be_there_twice = message.was_sent_again || message.may_be_routed_again || message.writer->will ||
                                    message.writer->transactions || message.writer->protocol == Protocol::streams;
    if (is_queue && !event.is_again && !may_be_there_twice && !reader.may_lack_mark.contains(event.value))
      wrong("doubled", "again, and it is not marked so");
    else if (is_queue && !may_be_there_twice && !reader.was_disturbed)
      wrong("doubled", "again, though no consumer of its queue was disturbed");
    return;
  }
  // The first delivery, to another consumer, may be held up on its way and come behind the second.
  const bool has_overtaken = event.is_again && reader.clients > 1;
  if (is_queue && (message.number <= reader.sent_before_it || has_overtaken)) reader.may_lack_mark.insert(event.value);
  // What goes back to a queue comes late, and those who share messages overtake each other.
  if (is_queue && (event.is_again || message.was_sent_again)) return;
  if (reader.clients > 1 && !reader.plan->member) return;
  // Nor is QoS 0 sent again, so what an older connection still holds comes late.
  if (message.writer->qos == 0) return;
  // It may have been stored before the reader came, and the next ones behind that.
  if (message.was_sent_again && message.number <= reader.sent_before_all) return;
  std::size_t& last = reader.last[{message.writer, message.partition}];
  if (message.number < last) wrong("reordered", "behind one that was sent later");
  last = std::max(last, message.number);
}

/// A queue delivers before it confirms, and only the confirm is a promise: it is owed when both have happened.
void Checker::see_rejected(const Event& event) {
  const auto message = messages_.find(event.value);
  const auto queue = readers_.find(reader_of_queue(event.to));
  if (message == messages_.end() || queue == readers_.end()) return;
  Reader& reader = queue->second;
  reader.dead_letters.insert(event.value);
  if (message->second.is_acknowledged && !reader.seen.contains(event.value)) reader.owed.insert(event.value);
}

/// Not when it is received: a leader that is cut off delivers what it has, but answers no accept. Nor is a second
/// accept wrong as such: who was too slow for its lock may find the record finished.
void Checker::see_accepted(const Event& event, Reader& reader) {
  const std::int64_t first_ms =
      reader.accepted_ms.try_emplace(Place{event.to, event.partition, event.offset}, event.ms).first->second;
  if (first_ms < event.asked_ms)
    violate("doubled", fmt::format("{} was accepted at {} ms, and {} gets it from a fetch of {} ms", event.value,
                                   first_ms, event.client, event.asked_ms));
}

/// Only commits count: a group without offsets may be forgotten, and number its generations anew.
void Checker::see_generation(const Event& event, Reader& reader) {
  const auto own = reader.generations.try_emplace(event.generation, Generation{event.ms}).first;
  if (const std::string& owner = own->second.owners.try_emplace(event.partition, event.client).first->second;
      owner != event.client)
    violate("conflict", fmt::format("{} and {} commit partition {} in generation {}", owner, event.client,
                                    event.partition, event.generation));
  const auto was_before = [&](const auto& newer) { return newer.second.committed_ms < event.asked_ms; };
  if (const auto newer = std::find_if(std::next(own), reader.generations.end(), was_before);
      newer != reader.generations.end())
    violate("stale", fmt::format("{} commits in generation {} at {} ms, behind a commit in {}", event.client,
                                 event.generation, event.asked_ms, newer->first));
}

void Checker::see_retained(const Event& event, Reader& reader) {
  const auto found = messages_.find(event.value);
  if (found == messages_.end())
    return violate("invented", fmt::format("{} is retained, which nobody has sent", event.value));
  const Message& message = found->second;
  if (!reader.stale && message.number < reader.acknowledged_when_asked[message.writer]) reader.stale = event;
  reader.seen.insert(event.value);
  std::erase_if(reader.owed, [&](const std::string& value) {
    const Message& owed = messages_.at(value);
    return owed.writer == message.writer && owed.number <= message.number;
  });
}

void Checker::judge_stale(Reader& reader) {
  if (const auto answer = std::exchange(reader.stale, std::nullopt))
    violate("stale",
            fmt::format("{} is retained at {} ms, though a later one was acknowledged", answer->value, answer->ms));
}

bool Checker::is_anything_owed() const {
  if (scenario_.ignored.contains("lost")) return false;
  for (const auto& [_, reader] : readers_)
    for (const std::string& value : reader.owed)
      if (!may_be_gone(messages_.at(value), reader)) return true;
  return false;
}

void Checker::check_transactions(const Reader& reader) {
  std::map<std::pair<const ClientPlan*, std::int64_t>, bool> is_seen;
  for (const auto& [value, message] : messages_) {
    if (message.transaction == 0 || !is_promised(*message.writer, *reader.plan)) continue;
    const bool has_it = reader.seen.contains(value);
    if (has_it && message.is_aborted) violate("aborted", fmt::format("{} has got {}", reader.plan->name, value));
    // Each partition publishes its part on its own, so a subscriber who comes during a commit may miss some.
    if (!has_it && (message.number <= reader.sent_before_all || may_be_gone(message, reader))) continue;
    if (is_seen.try_emplace({message.writer, message.transaction}, has_it).first->second != has_it)
      violate("torn", fmt::format("{} has got a part of the transaction with {}", reader.plan->name, value));
  }
}

void Checker::pass_over_gone(Reader& reader) {
  const auto is_gone = [&](const std::string& value) { return may_be_gone(messages_.at(value), reader); };
  compacted_ += static_cast<std::int64_t>(std::erase_if(reader.owed, is_gone));
}

void Checker::finish() {
  for (auto& [name, reader] : readers_) {
    judge_stale(reader);
    pass_over_gone(reader);
    if (!reader.owed.empty())
      violate("lost", fmt::format("{} lacks {} that were acknowledged or read, such as {}", name, reader.owed.size(),
                                  *reader.owed.begin()));
    check_transactions(reader);
  }
}

}  // namespace braid::simulation
