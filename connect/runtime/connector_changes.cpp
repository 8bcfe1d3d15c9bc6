// Braid, Apache-2.0.
//
// What an operator can do to a connector.
#include <algorithm>
#include <set>

#include "config/units.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/runtime/connector.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kAimedAtOnce = 64;

ext::Response result_of(const std::string& name, const char* result, int status = 200) {
  return json_answer(Json::Object{{"name", name}, {"result", result}}, status);
}

std::optional<std::int64_t> number_in(const Json& object, std::string_view name) {
  const Json* const member = object.find(name);
  return member && member->get<std::int64_t>() ? std::optional(*member->get<std::int64_t>()) : std::nullopt;
}

/// Returns an option that differs and decides who receives the connector's secrets, or an empty text.
std::string changed_destination(const Settings& before, const Settings& after) {
  constexpr std::string_view kNames[] = {"type",    "url",     "uri",    "host",    "port",
                                         "servers", "webhook", "region", "account", "mechanism"};
  for (const auto& [one, other] : {std::pair{&before, &after}, {&after, &before}})
    for (const auto& [name, text] : *one) {
      const bool is_destination = std::ranges::count(kNames, name) != 0 || name.ends_with(".url") ||
                                  name.starts_with("tls.") || name.starts_with("properties.");
      if (const auto same = other->find(name); is_destination && (same == other->end() || same->second != text))
        return name;
    }
  return {};
}

}  // namespace

void Connector::apply(Settings given, bool must_be_new, std::string wanted_at_first, Respond respond) {
  // Who sends back what was shown keeps the secrets that were hidden in it.
  const Settings before = settings();
  std::string kept_secret;
  for (const auto& [name, shown] : shown_settings(before))
    if (const auto said = given.find(name); said != given.end() && said->second == shown) {
      if (shown != before.at(name)) kept_secret = name;
      said->second = before.at(name);
    }
  if (const std::string changed = kept_secret.empty() ? "" : changed_destination(before, given); !changed.empty())
    return respond(refusal_of(
        std::vector{Mistake{kept_secret, "a hidden value is not kept when " + changed + " changes; give it again"}}));
  for (const auto& [name, text] : given)
    if (hides_secret(text)) {
      if (!exists()) gone_();
      return respond(
          refusal_of(std::vector{Mistake{name, "a hidden value can be kept only while the option is unchanged"}}));
    }
  if (exists() && must_be_new)
    return respond(problem(409, "exists", "there is a connector '" + ground_.name + "' already"));
  if (is_at_rest() && exists() && given == before) return respond(result_of(ground_.name, "unchanged"));
  const auto prepare = [=, this](const Decide& decide) {
    plan_for(given, [=, this](const Result<PlanRef, std::vector<Mistake>>& plan) {
      if (!plan) return decide({}, refusal_of(plan.error()));
      apply_plan(*plan, must_be_new, wanted_at_first, decide);
    });
  };
  change({prepare, std::move(respond), true});
}

void Connector::apply_plan(const PlanRef& plan, bool must_be_new, const std::string& wanted_at_first,
                           const Decide& decide) {
  const bool is_new = !exists();
  if (plan->name != ground_.name) return decide({}, problem(400, "mistakes", "name: it does not match the path"));
  if (!is_new && must_be_new) return decide({}, problem(409, "exists", "there is a connector of that name already"));
  if (const Driver& driver = *plan->preset->driver;
      driver.is_node_local && driver.is_node_local(plan->options) && ground_.broker.is_clustered())
    return decide({}, refusal_of(std::vector{Mistake{"store", kNodeLocalInCluster}}));
  if (plan_ && plan_->preset->driver != plan->preset->driver && !(is_sink(*plan_->preset) && is_sink(*plan->preset)))
    return decide(
        {}, problem(409, "other_type", "its positions are not valid for a connector of that type: delete it first"));
  // Over there each task of a source may have something of its own, such as a session in which messages wait.
  for (std::int64_t task = plan->options.number("tasks"); plan_ && task < plan_->options.number("tasks"); ++task)
    if (ground_.stored(std::string(Ground::kPosition) + std::to_string(task)))
      return decide({}, problem(409, "fewer_tasks",
                                "no task would continue from the position of task " + std::to_string(task) +
                                    ": to discard it, pause the connector and reset that task"));
  const Fill fill = [=, this](ext::Transaction& transaction) {
    transaction.put(ground_.key(Ground::kSettings), to_json(settings_json(plan->given)));
    if (is_new) transaction.put(ground_.key(Ground::kWanted), wanted_at_first);
    transaction.put(ground_.key(Ground::kCurrentDefaults), "current");
  };
  const ext::Response answer = is_new ? result_of(plan->name, "created", 201) : result_of(plan->name, "changed");
  if (!is_new) ground_.say("its settings are changed");
  if (!is_sink(*plan->preset)) return decide(fill, answer);
  const bool skips = is_new && plan->options.text("from.start") == "latest";
  const auto begin = [=, this] {
    find_inputs(plan, [=, this](const std::vector<Input>& inputs) {
      // What retention took before it was to read a topic is not missed; what it takes from now on is.
      std::set<std::string_view> read;
      for (const Input& each : inputs_) read.insert(each.topic.id);
      std::vector<Aim> aims;
      for (const Input& each : inputs) {
        const bool is_skipped = skips && each.topic.name != inbox_of(plan->name);
        if (!each.is_replay && !read.contains(each.topic.id) && !ground_.offset(Ground::kPosition, each))
          aims.push_back({each, {}, is_skipped ? ext::Broker::kLatest : ext::Broker::kEarliest});
      }
      aim_at(std::move(aims), Ground::kPosition, fill, answer, decide);
    });
  };
  if (!plan->topics.empty() || !plan->names.empty() || plan->topic_pattern) return begin();
  ground_.shard.create_topic(
      inbox_of(plan->name), kInboxPartitions, alive([begin, decide](const ext::Status& status) {
        status ? begin() : decide({}, problem(503, "not_changed", "its inbox cannot be created: " + status.text));
      }));
}

void Connector::erase_state(ext::Transaction& transaction) const {
  for (const std::string& each : ground_.keys("")) transaction.put(each, std::nullopt);
}

void Connector::remove(Respond respond) {
  const Fill fill = [this](ext::Transaction& transaction) { erase_state(transaction); };
  change(
      {[this, fill](const Decide& decide) { decide(fill, result_of(ground_.name, "deleted")); }, std::move(respond)});
}

void Connector::set_wanted(std::string state, Respond respond) {
  const char* const result = state.empty()        ? "restarted"
                             : state == "running" ? "resumed"
                             : state == "paused"  ? "paused"
                                                  : "stopped";
  if (is_at_rest() && state == wanted()) return respond(result_of(ground_.name, result));
  const auto prepare = [this, state, result](const Decide& decide) {
    ground_.say(std::string("it is ") + result);
    const Fill fill = [this, state](ext::Transaction& transaction) {
      transaction.put(ground_.key(Ground::kWanted), state);
    };
    decide(state.empty() ? nullptr : fill, result_of(ground_.name, result));
  };
  change({prepare, std::move(respond)});
}

// -- positions --------------------------------------------------------------------------------------------------------

void Connector::aim_at(std::vector<Aim> given, std::string_view kind, Fill more, ext::Response answer,
                       const Decide& decide) {
  const auto aims = std::make_shared<std::vector<Aim>>(std::move(given));
  const auto refusal = std::make_shared<std::optional<ext::Response>>();
  const auto step = [this, aims, refusal](std::size_t i, const std::function<void()>& next) {
    Aim& aim = (*aims)[i];
    const auto found = [aims, &aim, refusal, next](const ext::Status& status, std::int64_t offset) {
      if (aim.time_ms == ext::Broker::kEarliest) {  // no position is one at 0
        if (status && offset > 0) aim.offset = offset;
        return next();
      }
      const std::string place = aim.input.topic.name + '/' + std::to_string(aim.input.partition);
      if (!status) *refusal = problem(503, "not_changed", place + ": " + status.text);
      if (status && aim.offset > offset)
        *refusal = problem(400, "bad_request", place + " ends at " + std::to_string(offset));
      if (aim.time_ms) aim.offset = offset;
      next();
    };
    ground_.broker.find_offset(aim.input.topic.name, aim.input.partition, aim.time_ms.value_or(ext::Broker::kLatest),
                               alive(found));
  };
  const Fill fill = [this, aims, kind, more](ext::Transaction& transaction) {
    if (more) more(transaction);
    for (const Aim& each : *aims) {
      ground_.put_offset(transaction, kind, each.input, each.offset.value_or(-1));
      if (kind == Ground::kPosition && !ground_.ends(each.input).empty()) ground_.put_ends(transaction, each.input, {});
    }
  };
  for_each_step(aims->size(), kAimedAtOnce, step, [=] { *refusal ? decide({}, **refusal) : decide(fill, answer); });
}

void Connector::reset(Json where, Respond respond) {
  const auto prepare = [this, where](const Decide& decide) {
    if (!plan_) return decide({}, problem(409, "failed", "its settings have errors"));
    const std::span<const Json> places = where.find("places") ? where.items("places") : std::span(&where, 1);
    const Decide said = [this, decide](const Fill& fill, const ext::Response& answer) {
      if (fill) ground_.say("its positions are reset");
      decide(fill, answer);
    };
    if (!is_sink(*plan_->preset)) return reset_source(places, said);
    find_inputs(plan_, [this, all = Json::Array(places.begin(), places.end()), said](std::vector<Input> inputs) {
      inputs_ = std::move(inputs);
      reset_sink(all, said);
    });
  };
  change({prepare, std::move(respond)});
}

void Connector::reset_sink(std::span<const Json> places, const Decide& decide) {
  std::vector<Aim> aims;
  for (const Json& place : places) {
    const std::string to = place.text("to"), topic = place.text("topic");
    const auto offset = number_in(place, "offset"), partition = number_in(place, "partition");
    auto time_ms = parse_moment_ms(place.text("time"));
    if (int{to == "earliest" || to == "latest"} + int{offset >= 0} + int{time_ms >= 0} != 1)
      return decide(
          {},
          problem(400, "bad_request",
                  "a sink is reset to earliest, to latest, to an offset, or to a time such as 2031-05-01T12:00:00Z"));
    if (to == "latest") time_ms = ext::Broker::kLatest;
    if (to == "earliest") time_ms = ext::Broker::kEarliest;
    const std::size_t before = aims.size();
    for (const Input& each : inputs_)
      if (!each.is_replay && (topic.empty() || each.topic.name == topic) &&
          (!partition || each.partition == *partition))
        aims.push_back({each, offset >= 0 ? offset : std::nullopt, time_ms});
    if (aims.size() == before && (partition || !topic.empty()))
      return decide({}, problem(400, "bad_request", "it reads no such topic or partition"));
  }
  aim_at(std::move(aims), Ground::kPosition, {}, result_of(ground_.name, "reset"), decide);
}

void Connector::reset_source(std::span<const Json> places, const Decide& decide) {
  std::map<std::string, std::optional<std::string>> positions;
  for (const Json& place : places) {
    const std::string position = place.text("position");
    const auto task = number_in(place, "task");
    if ((place.text("to") == "earliest") == !position.empty() ||
        (task && (*task < 0 || *task >= plan_->options.number("tasks"))))
      return decide({}, problem(400, "bad_request",
                                "a source is reset to earliest, which forgets its position, or to a position that one "
                                "of its tasks has had"));
    if (position.empty() && !task)
      for (const std::string& each : ground_.keys(Ground::kPosition)) positions[each] = std::nullopt;
    else
      positions[ground_.key(Ground::kPosition) + std::to_string(task.value_or(0))] =
          position.empty() ? std::nullopt : std::optional(position);
  }
  const Fill fill = [positions](ext::Transaction& transaction) {
    for (const auto& [key, position] : positions) transaction.put(key, position);
  };
  decide(fill, result_of(ground_.name, "reset"));
}

void Connector::replay_dead_letters(Respond respond) {
  const auto prepare = [this](const Decide& decide) {
    const auto topic = plan_ ? ground_.broker.find_topic(plan_->dead_letters) : std::nullopt;
    if (!topic) return decide({}, result_of(ground_.name, "without dead letters"));
    std::vector<Aim> aims;
    for (std::int32_t i = 0; i < topic->partitions; ++i) aims.push_back({{*topic, i}, {}, ext::Broker::kLatest});
    ground_.say("its dead letters are tried again");
    aim_at(std::move(aims), Ground::kReplayUntil, {}, result_of(ground_.name, "replaying"), decide);
  };
  change({prepare, std::move(respond)});
}

void Connector::stop_holding(Respond respond) {
  if (!is_holding()) return respond(result_of(ground_.name, "not holding"));
  measure([this, respond](const std::vector<Measured>& measured) {
    std::vector<Input> backlog;
    for (const Measured& each : measured)
      if (!each.input.is_replay) backlog.emplace_back(each.input).until = each.end;
    ground_.say("it continues, and refused messages become dead letters");
    for (const auto& each : tasks_) each->stop_holding(backlog);
    respond(result_of(ground_.name, "continuing"));
  });
}

// -- what changes nothing ---------------------------------------------------------------------------------------------

void Connector::probe_target(Respond respond) {
  if (!plan_) return respond(problem(409, "failed", "it has not started, or its settings have errors"));
  probe(ground_.shard, plan_, [respond](const Json& result) {
    respond(json_answer(Json::Object{{"connectors", Json::Array(1, result)}}));
  });
}

void Connector::take_call(const ext::Request& request, std::string path, Respond respond) {
  if (plan_ && !plan_->preset->driver->take_call) return respond(no_such_connector(ground_.name));
  if (tasks_.empty()) return respond(problem(503, "unavailable", "the connector is not running"));
  give_call(*tasks_[calls_++ % tasks_.size()], request, std::move(path), std::move(respond));
}

}  // namespace braid::connect
