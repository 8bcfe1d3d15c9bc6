// Braid, Apache-2.0.
#include "actors/groups/assignors.hpp"

#include <algorithm>
#include <numeric>
#include <unordered_map>

#include "actors/groups/streams/tasks.hpp"
#include "actors/hooks/hooks.hpp"
#include "model/tenant.hpp"

namespace braid {

namespace {

/// Topics and members are known by their places in `topics` and in the input.
class Assignment {
 public:
  explicit Assignment(const AssignmentInput& input)
      : input_(input), topics_(input.topics), subscribers_(topics_.size()), owned_(input.members.size()) {
    std::ranges::sort(topics_, {}, [](const TopicRef& topic) -> const std::string& { return topic->name; });
    for (std::uint32_t m = 0; m < owned_.size(); ++m)
      for (const std::uint32_t t : subscribed_by(input.members[m])) subscribers_[t].push_back(m);
  }

  void by_ranges() {
    // Static members first: they keep their places when others come and go.
    const auto order = [this](std::uint32_t m) {
      const AssignmentInput::Member& member = input_.members[m];
      return std::pair<bool, std::string_view>(!member.instance, member.instance ? *member.instance : member.id);
    };
    for (std::uint32_t t = 0; t < topics_.size(); ++t) {
      std::vector<std::uint32_t> members = subscribers_[t];
      std::ranges::stable_sort(members, {}, order);
      const std::size_t partitions = topics_[t]->partitions.size();
      std::int32_t next = 0;
      for (std::size_t i = 0; i < members.size(); ++i)
        for (std::size_t n = partitions / members.size() + (i < partitions % members.size()); n > 0; --n)
          owned_[members[i]].push_back({next++, t});
    }
  }

  void simply() {
    for (std::uint32_t t = 0; t < topics_.size(); ++t) {
      const std::size_t members = subscribers_[t].size(), partitions = topics_[t]->partitions.size();
      for (std::size_t i = 0; members > 0 && i < std::max(members, partitions); ++i)
        owned_[subscribers_[t][(i + t) % members]].push_back({static_cast<std::int32_t>(i % partitions), t});
    }
  }

  void uniformly() {
    std::vector<std::vector<bool>> taken = keep_targets();
    // Topics that few can read go first, while those few have room.
    std::vector<std::uint32_t> order(topics_.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::stable_sort(order, {}, [this](std::uint32_t t) { return subscribers_[t].size(); });
    for (const std::uint32_t t : order) hand_out(t, taken[t]);
    // Each move lowers the sum of the squares of the loads, so this ends.
    hopeless_.resize(owned_.size());
    while (even_out()) {
    }
  }

  /// When it fails, things stay as they are.
  void ask_extension(const PluggedAssignor& plugged) {
    ext::Assignment asked{plugged.group, {}, {}};
    for (std::uint32_t m = 0; m < owned_.size(); ++m) {
      asked.members.push_back({input_.members[m].id, input_.members[m].rack.value_or("")});
      for (const auto& [partition, t] : owned_[m])
        asked.partitions.push_back({topics_[t]->name, partition, plugged.rack, subscribers_[t], m});
    }
    std::ranges::sort(asked.partitions, {}, [](const auto& each) { return std::pair(each.topic, each.index); });
    if (!plugged.hooks.assign(asked)) return;
    owned_.assign(owned_.size(), {});
    std::uint32_t t = 0;
    for (const ext::Assignment::Partition& each : asked.partitions) {
      while (topics_[t]->name != each.topic) ++t;
      owned_[each.member].push_back({each.index, t});
    }
  }

  TargetAssignment result() {
    TargetAssignment result;
    for (std::size_t m = 0; m < owned_.size(); ++m) {
      std::ranges::sort(owned_[m]);
      PartitionSet target;
      for (const auto& [partition, t] : owned_[m]) target[topics_[t]->id].push_back(partition);
      const PartitionSetRef& had = input_.members[m].target;
      result.targets.push_back(target == *had ? had : std::make_shared<const PartitionSet>(std::move(target)));
    }
    NamesOfTopics by_id;
    TopicNames names;
    for (std::size_t t = 0; t < topics_.size(); ++t)
      if (!subscribers_[t].empty()) names.insert(by_id[topics_[t]->id] = topics_[t]->name);
    result.topics = std::make_shared<const NamesOfTopics>(std::move(by_id));
    result.names = std::make_shared<const TopicNames>(std::move(names));
    return result;
  }

 private:
  /// A second of a thread. Thousands of members with subscriptions made to be awkward get less even shares instead.
  static constexpr std::size_t kMostSteps = 100'000'000;
  /// Partition before topic: who gives up the last ones of its list gives up some of each topic.
  using Owned = std::vector<std::pair<std::int32_t, std::uint32_t>>;
  using ByLoad = std::set<std::pair<std::size_t, std::uint32_t>>;

  /// Members mostly subscribe alike, and then share their names.
  std::vector<std::uint32_t> subscribed_by(const AssignmentInput::Member& member) {
    const ConsumerSubscription& wanted = *member.subscription;
    const auto [named, is_new] = named_.try_emplace({wanted.names.get(), wanted.tenant});
    if (is_new)
      for (const std::string& said : *wanted.names) {
        const std::string name = whole_name(wanted.tenant, said);
        const auto at = std::ranges::partition_point(topics_, [&](const TopicRef& each) { return each->name < name; });
        if (at != topics_.end() && (*at)->name == name)
          named->second.push_back(static_cast<std::uint32_t>(at - topics_.begin()));
      }
    std::vector<std::uint32_t> found = named->second;
    if (!wanted.pattern) return found;
    for (const std::uint32_t t : matching(wanted))
      if (wanted.may_describe ? (*wanted.may_describe)(*name_within(wanted.tenant, topics_[t]->name))
                              : member.target->contains(topics_[t]->id))
        found.push_back(t);
    std::ranges::sort(found);
    found.erase(std::unique(found.begin(), found.end()), found.end());
    return found;
  }

  const std::vector<std::uint32_t>& matching(const ConsumerSubscription& wanted) {
    const auto [matched, is_new] = matched_.try_emplace({wanted.pattern->text(), wanted.tenant});
    for (std::uint32_t t = 0; is_new && t < topics_.size(); ++t)
      if (const auto said = name_within(wanted.tenant, topics_[t]->name);
          said && !topics_[t]->internal && wanted.pattern->matches(*said))
        matched->second.push_back(t);
    return matched->second;
  }

  bool subscribes(std::uint32_t m, std::uint32_t t) const { return std::ranges::binary_search(subscribers_[t], m); }

  /// Everybody keeps what it was to have and still subscribes to. Returns which partitions these are.
  std::vector<std::vector<bool>> keep_targets() {
    std::vector<std::vector<bool>> taken(topics_.size());
    std::unordered_map<TopicId, std::uint32_t> by_id;
    for (std::uint32_t t = 0; t < topics_.size(); ++t) {
      if (subscribers_[t].empty()) continue;
      taken[t].resize(topics_[t]->partitions.size());
      by_id.emplace(topics_[t]->id, t);
    }
    for (std::uint32_t m = 0; m < owned_.size(); ++m) {
      for (const auto& [topic, partitions] : *input_.members[m].target) {
        const auto known = by_id.find(topic);
        if (known == by_id.end() || !subscribes(m, known->second)) continue;
        std::vector<bool>& of_topic = taken[known->second];
        for (const std::int32_t partition : partitions) {
          const auto p = static_cast<std::size_t>(partition);
          if (p >= of_topic.size() || of_topic[p]) continue;
          of_topic[p] = true;
          owned_[m].push_back({partition, known->second});
        }
      }
      std::ranges::sort(owned_[m]);
    }
    return taken;
  }

  void hand_out(std::uint32_t t, const std::vector<bool>& taken) {
    ByLoad members;
    for (std::size_t p = 0; p < taken.size(); ++p) {
      if (taken[p]) continue;
      if (members.empty())
        for (const std::uint32_t m : subscribers_[t]) members.emplace(owned_[m].size(), m);
      auto least = members.extract(members.begin());
      owned_[least.value().second].push_back({static_cast<std::int32_t>(p), t});
      ++least.value().first;
      members.insert(std::move(least));
    }
  }

  /// Who has most gives to who has least and can take something of it. False when nothing has moved.
  bool even_out() {
    ByLoad members;
    for (std::uint32_t m = 0; m < owned_.size(); ++m) members.emplace(owned_[m].size(), m);
    bool moved = false;
    while (!members.empty() && steps_ < kMostSteps) {
      const auto [load, giver] = members.extract(std::prev(members.end())).value();
      for (auto taker = members.begin(); taker != members.end() && taker->first + 1 < load; ++taker) {
        const std::uint32_t to = taker->second;
        if (!move_one(giver, to)) continue;
        members.erase(taker);
        members.insert({{owned_[to].size(), to}, {load - 1, giver}});
        moved = true;
        break;
      }
    }
    return moved;
  }

  bool move_one(std::uint32_t from, std::uint32_t to) {
    ++steps_;
    if (to < hopeless_[from].size() && hopeless_[from][to]) return false;
    Owned& owned = owned_[from];
    const auto last =
        std::find_if(owned.rbegin(), owned.rend(), [&](const auto& each) { return subscribes(to, each.second); });
    steps_ += static_cast<std::size_t>(last - owned.rbegin());
    if (last == owned.rend()) {
      hopeless_[from].resize(owned_.size());
      hopeless_[from][to] = true;
      return false;
    }
    hopeless_[to].clear();
    owned_[to].push_back(*last);
    owned.erase(std::next(last).base());
    return true;
  }

  const AssignmentInput& input_;
  std::vector<TopicRef> topics_;                         ///< by name
  std::vector<std::vector<std::uint32_t>> subscribers_;  ///< by topic, ascending
  std::vector<Owned> owned_;                             ///< by member
  /// By member: those who can take nothing of what it has.
  std::vector<std::vector<bool>> hopeless_;
  std::size_t steps_ = 0;
  std::map<std::pair<const void*, std::string>, std::vector<std::uint32_t>> named_;
  std::map<std::pair<std::string, std::string>, std::vector<std::uint32_t>> matched_;
};

}  // namespace

TargetAssignment assign_partitions(const AssignmentInput& input) {
  if (input.assignor == Assignor::sticky) return assign_tasks(input);
  Assignment assignment(input);
  if (input.assignor == Assignor::uniform || input.assignor == Assignor::of_extension) assignment.uniformly();
  if (input.assignor == Assignor::of_extension) assignment.ask_extension(*input.plugged);
  if (input.assignor == Assignor::range) assignment.by_ranges();
  if (input.assignor == Assignor::simple) assignment.simply();
  return assignment.result();
}

}  // namespace braid
