// Braid, Apache-2.0.
#include "actors/extensions/broker_verbs.hpp"

#include "actors/access/extension_calls.hpp"
#include "actors/extensions/own_thread.hpp"
#include "actors/extensions/shard.hpp"

namespace braid {
namespace {

constexpr std::int64_t kWatchAgainMs = 100;

ext::TopicInfo info_of(std::string_view name, const Topic& topic) {
  std::string id;
  for (const std::uint8_t byte : topic.id.bytes) id += fmt::format("{:02x}", byte);
  return {std::string(name), std::move(id), static_cast<std::int32_t>(topic.partitions.size()),
          static_cast<std::int64_t>(topic.settings.max_message_bytes), topic.settings.compacts()};
}

/// Whether a name could match both MQTT filters.
bool filters_overlap(std::string_view a, std::string_view b) {
  const std::string_view of_a = mqtt::first_level(a), of_b = mqtt::first_level(b);
  if (of_a == "#" || of_b == "#") return true;
  if (of_a != of_b && of_a != "+" && of_b != "+") return false;
  a.remove_prefix(of_a.size());
  b.remove_prefix(of_b.size());
  if (a.empty() || b.empty()) return a == b || a == "/#" || b == "/#";
  return filters_overlap(a.substr(1), b.substr(1));
}

bool is_metric_word(std::string_view word) {
  return !word.empty() && word.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

}  // namespace

void BrokerVerbs::end() {
  has_ended_ = true;
  for (const auto& each : std::exchange(threads_, {}))
    if (const auto thread = each.lock()) thread->close();
  memory_.set(0);
}

std::shared_ptr<ext::Thread> BrokerVerbs::start_thread() {
  const auto thread =
      std::make_shared<OwnThread>(it_.loop(), it_.extension.shared_from_this(),
                                  it_.guard([this](const std::function<void()>& done) { it_.run(done); }));
  if (threads_.size() == threads_.capacity()) std::erase_if(threads_, [](const auto& each) { return each.expired(); });
  threads_.push_back(thread);
  return thread;
}

// -- logs -------------------------------------------------------------------------------------------------------------

std::uint64_t BrokerVerbs::fetch(std::string topic, std::int32_t partition, std::int64_t from, std::size_t most_bytes,
                                 std::function<void(std::shared_ptr<const ext::Fetched>)> done) {
  using Read = std::shared_ptr<const ExtensionAgent::RecordsRead>;
  return it_.start_fetch(std::move(topic), partition, Offset(from), most_bytes, [this, done](const Read& read) {
    const std::size_t bytes = read->bytes + read->records.capacity() * sizeof(ext::Record);
    const auto both = std::make_shared<std::pair<ext::Fetched, Read>>(
        ext::Fetched{read->status, read->records, read->next.value, read->first.value, read->end.value, bytes}, read);
    it_.run([&] { done({both, &both->first}); });
  });
}

void BrokerVerbs::find_offset(std::string topic, std::int32_t partition, std::int64_t time_ms,
                              std::function<void(const ext::Status&, std::int64_t)> done) {
  it_.when_ready([=, this] {
    const kafka::OpenTopic open = it_.kafka_->open_topic(Verb::describe, topic);
    const auto place = open.partition(partition);
    if (!place) return void(it_.run([&] { done(status_from(open, topic), -1); }));
    place->request(&it_, FindOffset{std::max(time_ms, kEarliest)}, [=, this](const OffsetFound& found) {
      if (found.error == Errc::none && found.offset.value < 0 && time_ms != kLatest)
        return find_offset(topic, partition, kLatest, done);
      it_.run([&] { done(status_from(found.error), std::min(found.offset, found.last_stable).value); });
    });
  });
}

// -- topics -----------------------------------------------------------------------------------------------------------

void BrokerVerbs::list_topics(std::function<bool(std::string_view)> keep,
                              std::function<void(std::vector<ext::TopicInfo>)> done) {
  it_.soon([this, keep = std::move(keep), done = std::move(done)] {
    const auto kept = std::make_shared<std::vector<ext::TopicInfo>>();
    const auto all = std::make_shared<kafka::TopicList>(it_.kafka_->list_topics());
    const auto choose = [all, kept, keep] {
      all->for_each([&](std::string_view name, const TopicRef& topic) {
        if (!topic->internal && keep(name)) kept->push_back(info_of(name, *topic));
      });
    };
    it_.loop().offload([owner = it_.extension.shared_from_this(), choose] { owner->attempt(choose); },
                       it_.guard([this, kept, done] { it_.run([&] { done(std::move(*kept)); }); }));
  });
}

std::optional<ext::TopicInfo> BrokerVerbs::find_topic(std::string_view name) {
  const kafka::OpenTopic open = it_.kafka_->open_topic(Verb::describe, name);
  return open ? std::optional(info_of(name, *open)) : std::nullopt;
}

void BrokerVerbs::on_topics_changed(std::function<void()> changed) {
  const auto routes = std::make_shared<std::vector<RouteSetting>>(it_.services.settings.routes);
  it_.services.directory.on_change(it_.guard([this, changed, routes](const DirectoryChange& change) {
    it_.soon([this, changed, routes, of_topics = !change.removed.empty() || !change.upserted.empty()] {
      const bool of_routes = *routes != it_.services.settings.routes;
      if (of_routes) *routes = it_.services.settings.routes;
      if (of_topics || of_routes) it_.run(changed);
    });
  }),
                                   it_.lifetime());
}

std::string BrokerVerbs::topic_storing(std::string_view name) {
  const TopicRef topic = it_.services.routes.topic_for(name, it_.services.directory);
  return topic ? topic->name : std::string();
}

std::vector<std::string> BrokerVerbs::topics_storing(std::string_view filter) {
  std::set<std::string> topics;
  if (const std::string_view first = mqtt::first_level(filter); !mqtt::has_wildcard(first)) topics.emplace(first);
  for (const RouteSetting& route : it_.services.settings.routes)
    if (filters_overlap(route.filter, filter)) topics.insert(route.topic);
  return {topics.begin(), topics.end()};
}

// -- shards -----------------------------------------------------------------------------------------------------------

void BrokerVerbs::watch_state(std::size_t shard, Watcher each) {
  if (shard >= std::max(shards(), it_.code.shards))
    throw std::logic_error("the extension watches a shard that it does not have");
  it_.when_readable([=, this] { read_state(static_cast<std::int32_t>(shard), Offset(0), false, each); });
}

void BrokerVerbs::read_state(std::int32_t shard, Offset from, bool is_current, const Watcher& each) {
  const auto again = [=, this] {
    it_.start_timer(kWatchAgainMs, [=, this] { read_state(shard, from, is_current, each); });
  };
  const TopicRef topic = it_.services.directory.find(state_topic_of(it_.extension));
  if (!topic || !topic->partition(PartitionIndex{shard})) return again();
  const auto tell = [=, this](const std::shared_ptr<const ExtensionAgent::RecordsRead>& read) {
    if (!read->status) return again();
    std::vector<ext::Record> changes;
    for (const ext::Record& record : read->records)
      if (record.key.starts_with(kOfValue)) changes.push_back({{}, record.key.substr(1), record.value});
    const bool has_all = is_current || read->records.empty();
    if (!changes.empty() || has_all != is_current) it_.run([&] { each(changes, has_all); });
    read_state(shard, read->next, has_all, each);
  };
  it_.read_on({topic, topic->name, shard, from, is_current, tell});
}

void BrokerVerbs::ask(std::string extension, std::size_t shard, ext::Request request,
                      std::function<void(ext::Response)> done) {
  const std::function<void(const ext::Response&)> answered =
      it_.guard([this, done](const ext::Response& response) { it_.run([&] { done(response); }); });
  const auto respond = [&home = it_.loop(), answered, extension, shard](std::optional<ext::Response> response) {
    if (!response) response = {503, fmt::format("shard {} of {} does not run now\n", shard, extension)};
    home.post([answered, response = std::move(*response)] { answered(response); });
  };
  for (const auto& each : it_.services.hooks->extensions())
    if (each->name == extension) return ask_extension_shard(it_.services, *each, shard, std::move(request), respond);
  respond(std::nullopt);
}

std::size_t BrokerVerbs::shards() {
  const TopicRef topic = it_.services.directory.find(state_topic_of(it_.extension));
  return topic ? topic->partitions.size() : 0;
}

// -- figures ----------------------------------------------------------------------------------------------------------

std::shared_ptr<ext::Metric> BrokerVerbs::counter(std::string_view what, std::string_view about, const Labels& labels) {
  return figure({std::string(what), std::string(about), true, labels});
}

std::shared_ptr<ext::Metric> BrokerVerbs::gauge(std::string_view what, std::string_view about, const Labels& labels) {
  return figure({std::string(what), std::string(about), false, labels});
}

std::shared_ptr<ext::Metric> BrokerVerbs::figure(Extension::LabelledFigure wanted) {
  if (!is_metric_word(wanted.what) ||
      !std::ranges::all_of(wanted.labels, [](const auto& label) { return is_metric_word(label.first); }))
    throw std::logic_error("a metric or label name may contain only lowercase letters, digits and '_'");
  return it_.extension.find_or_add(std::move(wanted));
}

void BrokerVerbs::count_memory(std::int64_t more_bytes) {
  if (!has_ended_)
    memory_.set(
        static_cast<std::uint64_t>(std::max<std::int64_t>(static_cast<std::int64_t>(memory_.bytes()) + more_bytes, 0)));
}

}  // namespace braid
