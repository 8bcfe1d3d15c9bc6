// Braid, Apache-2.0.
//
// A source that is another Braid, reached at the HTTP port of any of its nodes.
#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "actors/mirrors/fetch_answer.hpp"
#include "actors/mirrors/json_api.hpp"
#include "actors/mirrors/source.hpp"

namespace braid::mirrors {
namespace {

class BraidSource final : public Source {
 public:
  BraidSource(const Definition& definition, const std::atomic<bool>& is_ending) : api_(definition, is_ending) {}

  Topics topics(const NamePattern& pattern) override {
    Topics topics = api_.list_topics();
    std::erase_if(topics, [&pattern](const auto& each) { return !pattern.matches(each.first); });
    add_defaults(topics);
    return topics;
  }

  std::vector<Fetched> fetch(std::span<const Position> positions) override {
    Json::Array asked;
    asked.reserve(positions.size());
    for (const Position& each : positions)
      asked.emplace_back(Json::Object{
          {"topic", each.topic}, {"id", each.topic_id}, {"partition", each.partition}, {"offset", each.offset}});
    auto answers = decode_fetch_answer(
        api_.ask_for_bytes({"POST", {"api", "v1", "batches"}, {}, Json::Object{{"positions", std::move(asked)}}}));
    if (!answers || answers->size() != positions.size()) throw Failure("the source's batches are malformed");
    return std::move(*answers);
  }

  std::map<std::string, GroupOffsets> groups(const NamePattern& pattern) override {
    std::map<std::string, GroupOffsets> groups;
    for (const Json& group : api_.list("groups")) {
      const std::string name = group.text("name");
      if (group.text("kind") == "share" || !pattern.matches(name)) continue;
      const JsonApi::Answer answer = api_.exchange({"GET", {"api", "v1", "groups", name}});
      if (!answer.is_done() && answer.status != 404)
        throw Failure("the offsets of the group '" + name + "': " + answer.reason());
      for (const Json& each : answer.body.items("offsets"))
        if (integer_of(each, "committed") >= 0)
          groups[name][{each.text("topic"), static_cast<std::int32_t>(integer_of(each, "partition"))}] = {
              integer_of(each, "committed")};
    }
    return groups;
  }

  std::vector<Json> acls() override { return api_.list("rules"); }
  JsonApi* api() override { return &api_; }

 private:
  /// All topics have the same defaults, so it describes a topic only if that has one which is not known yet.
  void add_defaults(Topics& topics) {
    std::map<std::string_view, std::optional<std::string>> defaults;
    for (auto& [name, topic] : topics)
      for (const std::string_view each : kEffectiveSettings) {
        const std::string setting(each);
        if (topic.config.contains(setting)) continue;
        if (!defaults.contains(each)) read_defaults(name, topic.config, defaults);
        if (const auto& value = defaults[each]) topic.config[setting] = *value;
      }
  }

  void read_defaults(const std::string& topic, const TopicConfig& own,
                     std::map<std::string_view, std::optional<std::string>>& into) {
    const Json described = api_.ask({"GET", {"api", "v1", "topics", topic}});
    const Json* const settings = described.find("settings");
    for (const std::string_view each : kEffectiveSettings)
      if (const Json* const entry = settings ? settings->find(each) : nullptr; !own.contains(std::string(each)))
        into.emplace(each, entry ? std::optional(entry->text("value")) : std::nullopt);
  }

  RemoteApi api_;
};

}  // namespace

std::unique_ptr<Source> open_braid_source(const Definition& definition, const std::atomic<bool>& is_ending) {
  return std::make_unique<BraidSource>(definition, is_ending);
}

}  // namespace braid::mirrors
