// Braid, Apache-2.0.
#include "connect/runtime/connector.hpp"

#include <algorithm>

#include "codecs/mqtt/topic.hpp"
#include "connect/driver/inbox.hpp"

namespace braid::connect {
namespace {

/// A task that has not ended by then is left to itself, and what it was writing is written again.
constexpr std::int64_t kEndWithinMs = 3000;
constexpr std::int64_t kTopicsSettleMs = 20, kRememberAgainMs = 1000;
constexpr std::size_t kMostChanges = 64;

void add_partitions(const ext::TopicInfo& topic, bool is_by_names, std::vector<Input>& inputs) {
  for (std::int32_t i = 0; i < topic.partitions; ++i) inputs.push_back({topic, i, is_by_names});
}

}  // namespace

Connector::Connector(ext::Shard& shard, NodeShare& node, std::string name, std::function<void()> gone)
    : ground_(shard, node, std::move(name)), gone_(std::move(gone)) {
  ground_.stirred = [this] { measure_soon(); };
  ground_.erred = [this] { health_.note_error(); };
  if (!exists()) return;
  const Fill migrate = [this](ext::Transaction& transaction) {
    transaction.put(ground_.key(Ground::kSettings), to_json(settings_json(settings())));
    transaction.put(ground_.key(Ground::kCurrentDefaults), "current");
  };
  const Fill fill = ground_.stored(Ground::kCurrentDefaults) ? Fill() : migrate;
  change({[fill](const Decide& decide) { decide(fill, {}); }, [](const ext::Response&) {}});
}

Settings Connector::settings() const {
  const Settings stored =
      settings_from(parse_json(ground_.stored(Ground::kSettings).value_or("")).value_or({})).value_or(Settings());
  return ground_.stored(Ground::kCurrentDefaults) ? stored : with_earlier_time_zone(stored);
}

// -- one change after the other ---------------------------------------------------------------------------------------

void Connector::change(Change wanted) {
  if (changes_.size() >= kMostChanges)
    return wanted.respond(problem(503, "overloaded", "too many changes to the connector are pending"));
  changes_.push_back(std::move(wanted));
  if (changes_.size() == 1) ground_.shard.after(0, alive([this] { change_next(); }));
}

void Connector::change_next() {
  end_tasks([this] {
    const Decide decide =
        alive([this](const Fill& fill, const ext::Response& answer) { conclude_change(fill, answer); });
    exists() || changes_.front().may_be_new ? changes_.front().prepare(decide)
                                            : decide({}, no_such_connector(ground_.name));
  });
}

void Connector::end_tasks(std::function<void()> then) {
  const std::uint64_t start = ++starts_;
  if (tasks_.empty()) return then();
  const auto go_on = [this, start, then] {
    if (start != starts_) return;
    ++starts_;
    tasks_.clear();
    // Behind what they have left to be committed.
    ground_.shard.commit([](ext::Transaction&) {}, alive([then](const ext::Status&) { then(); }));
  };
  const auto left = std::make_shared<std::size_t>(tasks_.size());
  for (const auto& each : tasks_)
    each->end(alive([left, go_on] {
      if (--*left == 0) go_on();
    }));
  ground_.shard.after(kEndWithinMs, alive(go_on));
}

void Connector::conclude_change(const Fill& fill, const ext::Response& answer) {
  const auto start = [this](const ext::Response& final_answer) {
    start_from_state([this, final_answer] {
      changes_.front().respond(final_answer);
      changes_.pop_front();
      if (!exists()) ground_.forget();
      if (!changes_.empty()) return void(ground_.shard.after(0, alive([this] { change_next(); })));
      exists() ? start_tasks() : gone_();
    });
  };
  if (!fill) return start(answer);
  ground_.shard.commit(alive(fill), alive([start, answer](const ext::Status& status) {
                         start(status ? answer : problem(503, "not_changed", status.text));
                       }));
}

// -- starting ---------------------------------------------------------------------------------------------------------

void Connector::plan_for(Settings given, std::function<void(const Result<PlanRef, std::vector<Mistake>>&)> done) {
  const auto made = std::make_shared<Result<PlanRef, std::vector<Mistake>>>(PlanRef());
  ground_.shard.offload([made, given = std::move(given)] { *made = make_plan(given); },
                        alive([made, done] { done(*made); }));
}

void Connector::start_from_state(std::function<void()> then) {
  const auto planned = [this, then](const Result<PlanRef, std::vector<Mistake>>& plan) {
    plan_ = plan.value_or(nullptr);
    mistakes_ = plan ? "" : describe_mistakes(plan.error());
    health_.set_broken(!plan && exists());
    inputs_.clear();
    if (!plan && exists()) ground_.say("it cannot run: " + mistakes_, true);
    if (!plan) return then();
    find_inputs(plan_, [this, then](std::vector<Input> inputs) {
      inputs_ = std::move(inputs);
      then();
    });
  };
  const Settings given = settings();
  plan_ && plan_->given == given ? planned(plan_) : plan_for(given, planned);
}

void Connector::start_tasks() {
  measure_soon();
  if (plan_) remember_storing_topics();
  if (!plan_ || wanted() != "running") return;
  ground_.forget_warnings();
  const Turn turn = ground_.node.take_turn(ground_.name);
  const auto make = is_sink(*plan_->preset) ? make_sink_task : make_source_task;
  while (std::ssize(tasks_) < plan_->options.number("tasks"))
    tasks_.push_back(make(ground_, plan_, tasks_.size(), turn));
  ground_.say("it starts on node " + std::to_string(ground_.shard.node()));
  for (const auto& each : tasks_) each->read_from(inputs_);
}

// -- what it reads ----------------------------------------------------------------------------------------------------

void Connector::add_replays(const Plan& plan, std::vector<Input>& inputs) const {
  if (ground_.keys(Ground::kReplayUntil).empty()) return;
  const auto topic = ground_.broker.find_topic(plan.dead_letters);
  for (std::int32_t i = 0; topic && i < topic->partitions; ++i) {
    Input input{*topic, i, false, true};
    input.until = ground_.offset(Ground::kReplayUntil, input).value_or(0);
    if (input.until > ground_.offset(Ground::kReplayed, input).value_or(0)) inputs.push_back(std::move(input));
  }
}

void Connector::find_inputs(const PlanRef& plan, std::function<void(std::vector<Input>)> done) {
  const auto with_matches = [this, plan, done](const std::vector<ext::TopicInfo>& matches) {
    std::map<std::string, bool> is_by_names;
    for (const std::string& filter : plan->names)
      for (const std::string& each : ground_.broker.topics_storing(filter)) is_by_names[each] = true;
    for (const std::string& key : ground_.keys(Ground::kStoring))
      if (!plan->names.empty()) is_by_names[key.substr(ground_.key(Ground::kStoring).size())] = true;
    for (const std::string& each : plan->topics) is_by_names[each] = false;
    if (is_sink(*plan->preset)) is_by_names[inbox_of(plan->name)] = false;
    is_by_names.erase(plan->dead_letters);  // or each would beget another
    std::vector<Input> inputs;
    for (const ext::TopicInfo& each : matches) {
      is_by_names.erase(each.name);
      add_partitions(each, false, inputs);
    }
    for (const auto& [name, by_names] : is_by_names)
      if (const auto topic = ground_.broker.find_topic(name)) add_partitions(*topic, by_names, inputs);
    add_replays(*plan, inputs);
    done(std::move(inputs));
  };
  if (!plan->topic_pattern) return with_matches({});
  const auto is_meant = [plan](std::string_view name) {
    return !name.starts_with("connect-dead-") && !name.starts_with(inbox_of("")) && name != plan->dead_letters &&
           plan->topic_pattern->matches(name);
  };
  ground_.broker.list_topics(is_meant, alive(with_matches));
}

void Connector::topics_have_changed() {
  if (std::exchange(will_look_at_topics_, true)) return;
  ground_.shard.after(kTopicsSettleMs, alive([this] {
                        will_look_at_topics_ = false;
                        if (!changes_.empty()) return topics_have_changed();
                        if (!plan_ || !is_sink(*plan_->preset)) return;
                        remember_storing_topics();
                        find_inputs(plan_, [this, start = starts_, look = ++looks_](std::vector<Input> inputs) {
                          if (start != starts_ || look != looks_) return;
                          inputs_.swap(inputs);
                          for (const auto& each : tasks_) each->read_from(inputs_);
                          forget_deleted_topics(std::move(inputs));
                        });
                      }));
}

/// A route may go while what came by it is still unread.
void Connector::remember_storing_topics() {
  std::set<std::string> news;
  for (const std::string& filter : plan_->names)
    for (const std::string& topic : ground_.broker.topics_storing(filter)) {
      const std::string what = std::string(Ground::kStoring) + topic;
      if (topic != mqtt::first_level(filter) && !ground_.stored(what) && ground_.broker.find_topic(topic))
        news.insert(ground_.key(what));
    }
  if (news.empty()) return;
  const auto put = [this, news](ext::Transaction& transaction) {
    if (exists())
      for (const std::string& key : news) transaction.put(key, "by a route");
  };
  ground_.shard.commit(alive(put), alive([this](const ext::Status& status) {
                         if (!status) ground_.shard.after(kRememberAgainMs, alive([this] { topics_have_changed(); }));
                       }));
}

/// Only those that it has seen go: of a topic that a node has not heard of yet, or that the role may not see, the
/// positions are still needed.
void Connector::forget_deleted_topics(std::vector<Input> read_before) {
  std::set<std::string_view> read;
  for (const Input& each : inputs_) read.insert(each.topic.name);
  std::map<std::string, std::vector<Input>> gone;
  for (Input& each : read_before)
    if (!each.is_replay && !read.contains(each.topic.name)) gone[each.topic.name].push_back(std::move(each));
  for (auto& [topic, partitions] : gone) {
    const auto forget = alive([this, places = std::move(partitions)](ext::Transaction& transaction) {
      const std::string& name = places.front().topic.name;
      if (const std::string what = std::string(Ground::kStoring) + name;
          ground_.stored(what) && !ground_.broker.find_topic(name))
        transaction.put(ground_.key(what), std::nullopt);
      for (const Input& each : places) {
        if (!ground_.offset(Ground::kPosition, each)) continue;  // or it is of a later topic of that name
        ground_.put_offset(transaction, Ground::kPosition, each, -1);
        ground_.put_landmark(transaction, each, 0, std::nullopt);
        ground_.put_ends(transaction, each, {});
        ground_.put_offset(transaction, Ground::kRefused, each, -1);
      }
    });
    ground_.broker.find_offset(topic, 0, ext::Broker::kLatest,
                               alive([this, forget](const ext::Status& status, std::int64_t) {
                                 if (status.code == ext::Status::Code::not_found) ground_.shard.commit(forget);
                               }));
  }
}

}  // namespace braid::connect
