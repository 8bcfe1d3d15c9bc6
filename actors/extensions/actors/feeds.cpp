// Braid, Apache-2.0.
#include "actors/extensions/actors/feeds.hpp"

#include <braid/actor.hpp>
#include <memory>
#include <optional>

#include "actors/extensions/actors/shard_protocol.hpp"
#include "actors/extensions/shard.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid {
namespace {

/// Returns nothing if the record is not for this feed.
std::optional<std::string_view> actor_key_of(const ActorCatalog::Feed& feed, const ext::Record& record) {
  if (feed.filter.empty()) return record.key;
  if (record.key.empty() || !mqtt::matches(feed.filter, record.key)) return std::nullopt;
  const std::string_view before_plus = std::string_view(feed.filter).substr(0, feed.filter.find('+'));
  if (before_plus.size() == feed.filter.size()) return record.key;
  return ext::level_of(record.key, static_cast<std::size_t>(std::ranges::count(before_plus, '/')));
}

class FeedInput final : public PartitionHandler, private ActorInput {
 public:
  FeedInput(const ActorContext& context, const TopicFeeds& feeds)
      : ActorInput(context, Dispatcher::Origin::outside), feeds_(feeds) {}

  std::size_t handle(std::span<const ext::Record> records, ext::Transaction& transaction) override {
    records_ = records;
    return fill(records.size(), transaction);
  }
  std::int64_t conclude(const ext::Status& status) override { return note_commit(status); }

 private:
  void address(const ext::Record& record, std::vector<Letter>& letters) const {
    letters.clear();
    for (const ActorCatalog::Feed* feed : feeds_)
      if (const auto key = actor_key_of(*feed, record))
        letters.push_back({.kind = Letter::Kind::record, .type = feed->type, .key = *key, .record = &record});
  }

  Letter letter_at(std::size_t index) const override {
    std::vector<Letter> letters;
    address(records_[index], letters);
    return letters.empty() ? Letter{.kind = Letter::Kind::record, .record = &records_[index]} : letters.front();
  }
  std::uint64_t position_of(std::size_t index) const override {
    return static_cast<std::uint64_t>(records_[index].offset);
  }

  /// With several feeds all records are forwarded. Each actor then succeeds or fails alone, and keeps their order.
  bool deliver(std::size_t index) override {
    address(records_[index], letters_);
    if (letters_.empty()) return true;
    const ExtensionInstance& instance = context_.instance;
    if (feeds_.size() == 1 && shard_of_key(letters_.front().key, instance.count()) == instance.index())
      return context_.dispatcher.deliver(letters_.front(), Dispatcher::Origin::outside);
    return context_.dispatcher.forward(letters_);
  }

  const TopicFeeds& feeds_;
  std::span<const ext::Record> records_;
  std::vector<Letter> letters_;
};

}  // namespace

void follow_for_actors(const ActorContext& context, const std::string& topic, const TopicFeeds& feeds) {
  context.state.follow(topic,
                       [context, &feeds](const std::string&) { return std::make_unique<FeedInput>(context, feeds); });
}

}  // namespace braid
