// Braid, Apache-2.0.
//
// How a connector is. Its lag is asked of the partitions, since a task whose target is away reads nothing.
#include <algorithm>

#include "config/units.hpp"
#include "connect/runtime/connector.hpp"

namespace braid::connect {
namespace {

constexpr std::int64_t kMeasureAgainMs = 2000, kDescribeAgainMs = 5;
constexpr std::size_t kMeasuredAtOnce = 64, kMostPositionsShown = 2000;

}  // namespace

void Connector::measure(std::function<void(const std::vector<Measured>&)> done) {
  for (const auto& each : tasks_) each->look_for_hold_up();
  const auto all = std::make_shared<std::vector<Measured>>();
  const auto step = [this, all](std::size_t i, const std::function<void()>& next) {
    const Input& input = (*all)[i].input;
    const auto have_end = [this, all, i, next](const ext::Status&, std::int64_t end) {
      Measured& it = (*all)[i];
      it.position = ground_.offset(Ground::kind_of(it.input), it.input).value_or(0);
      it.end = std::max(std::min(end, it.input.until), it.position);
      if (it.position == it.end) return next();
      const auto have_expiring = alive([all, &it, next](std::int64_t offset) {
        it.expiring = std::clamp(offset, it.position, it.end) - it.position;
        next();
      });
      ground_.broker.find_offset(it.input.topic.name, it.input.partition, ext::Broker::kEarliest,
                                 alive([this, &it, have_expiring](const ext::Status&, std::int64_t first) {
                                   it.gone = std::clamp(first, it.position, it.end) - it.position;
                                   it.position += it.gone;
                                   ground_.broker.find_expiring(it.input.topic.name, it.input.partition, first, it.end,
                                                                have_expiring);
                                 }));
    };
    ground_.broker.find_offset(input.topic.name, input.partition, ext::Broker::kLatest, alive(have_end));
  };
  const auto measure_these = [this, all, step, done](const std::vector<Input>& inputs) {
    for (const Input& each : inputs) all->push_back({each});
    for_each_step(all->size(), kMeasuredAtOnce, step, [this, all, done] {
      std::int64_t lag = 0, expiring = 0, gone = 0;
      for (const Measured& each : *all) {
        lag += each.end - each.position;
        expiring += each.expiring;
        gone += each.input.is_replay ? 0 : each.gone;
      }
      health_.set_overtaken(gone != 0);
      *ground_.lag = lag;
      *ground_.expiring = expiring;
      done(*all);
    });
  };
  // Not `inputs_`: a topic that was made a moment ago counts too.
  plan_ ? find_inputs(plan_, measure_these) : measure_these({});
}

void Connector::measure_soon() {
  if (!plan_ || !is_sink(*plan_->preset) || std::exchange(will_measure_, true)) return;
  ground_.shard.after(kMeasureAgainMs, alive([this] {
                        will_measure_ = false;
                        measure([this](const std::vector<Measured>&) {
                          if (*ground_.lag != 0 || state() != "running") measure_soon();
                        });
                      }));
}

std::string Connector::state() const {
  if (!mistakes_.empty()) return "failed";
  if (wanted() != "running") return wanted();
  if (*ground_.failing != 0) return "retrying";
  const bool have_begun = std::ranges::all_of(tasks_, [](const auto& each) { return each->has_begun(); });
  return tasks_.empty() || !have_begun ? "starting" : "running";
}

std::string Connector::error() const {
  for (const auto& each : tasks_)
    if (!each->error().empty()) return each->error();
  return mistakes_;
}

bool Connector::is_holding() const {
  return std::ranges::any_of(tasks_, [](const auto& each) { return each->is_holding(); });
}

void Connector::await_start(std::int64_t within_ms, std::function<void(std::string)> done) {
  if (!exists() || (is_at_rest() && state() != "starting") || within_ms <= 0) return done(error());
  ground_.shard.after(kDescribeAgainMs, alive([=, this] { await_start(within_ms - kDescribeAgainMs, done); }));
}

Json::Array Connector::source_positions() const {
  Json::Array all;
  for (std::int64_t i = 0; i < plan_->options.number("tasks"); ++i)
    if (const auto position = ground_.stored(std::string(Ground::kPosition) + std::to_string(i)))
      all.push_back(Json::Object{{"task", i}, {"position", *position}});
  return all;
}

void Connector::describe(bool with_details, std::function<void(Json)> done) {
  // Until its settings are read it would seem to have no positions.
  if (exists() && !plan_ && mistakes_.empty())
    return void(
        ground_.shard.after(kDescribeAgainMs, alive([this, with_details, done] { describe(with_details, done); })));
  measure([this, with_details, done](const std::vector<Measured>& measured) {
    dead_letters_.count(plan_ ? plan_->dead_letters : "", [this, with_details, done, measured](std::int64_t count) {
      done(description(measured, count, with_details));
    });
  });
}

Json Connector::description(const std::vector<Measured>& measured, std::int64_t dead_letters, bool with_details) const {
  const Settings given = plan_ ? plan_->given : settings();
  const Preset* const preset = given.contains("type") ? find_preset(given.at("type")) : nullptr;
  const bool has_lag = plan_ && is_sink(*preset);
  Json::Array tasks, positions = plan_ && !has_lag ? source_positions() : Json::Array(), notes;
  for (const auto& each : tasks_) {
    const char* const how = !each->error().empty() ? "retrying" : each->has_begun() ? "running" : "starting";
    tasks.push_back(Json::Object{{"task", std::int64_t{std::ssize(tasks)}}, {"state", how}, {"error", each->error()}});
  }
  for (const std::string& each : plan_ ? find_missing_topics(*plan_, ground_.broker) : std::vector<std::string>())
    notes.push_back(each);
  std::int64_t gone = 0, replaying = 0, lag = 0;
  for (const Measured& each : measured) lag += each.end - each.position;
  for (const Measured& each : measured)
    each.input.is_replay ? replaying += each.end - each.position : gone += each.gone;
  if (gone != 0) notes.push_back(std::to_string(gone) + " offsets were deleted that it has not delivered");
  for (std::string& each : ground_.notes()) notes.emplace_back(std::move(each));
  Json::Object it{{"name", ground_.name},
                  {"type", given.contains("type") ? given.at("type") : ""},
                  {"direction", preset ? direction_of(*preset) : ""},
                  {"state", state()},
                  {"error", error()},
                  {"failing", health_.is_failing()},
                  {"holding", is_holding()},
                  {"notes", std::move(notes)},
                  {"node", ground_.shard.node()},
                  {"shard", static_cast<std::int64_t>(ground_.shard.index())},
                  {"lag", has_lag ? Json(lag) : Json()},
                  {"messages", ground_.messages->load()},
                  {"bytes", ground_.bytes->load()},
                  {"filtered", ground_.filtered->load()},
                  {"dead_letters", dead_letters},
                  {"refused", ground_.dead_letters->load()},
                  {"replaying", replaying},
                  {"failures", ground_.failures->load()},
                  {"missed", ground_.missed->load()},
                  {"gaps", ground_.gaps->load()},
                  {"ignored_fields", ground_.ignored_values->load()},
                  {"overflow_fields", ground_.overflowed_values->load()},
                  {"expiring", has_lag ? Json(ground_.expiring->load()) : Json()},
                  {"dead_letter_topic", plan_ ? plan_->dead_letters : ""},
                  {"tasks", std::move(tasks)},
                  {"settings", settings_json(shown_settings(given))}};
  if (const auto topics = table_topics()) it.emplace_back("table_topics", Json::Array(topics->begin(), topics->end()));
  if (!with_details) return it;
  for (const Measured& each : std::span(measured).first(std::min(measured.size(), kMostPositionsShown)))
    positions.push_back(Json::Object{{"topic", each.input.topic.name},
                                     {"partition", each.input.partition},
                                     {"position", each.position},
                                     {"committed", ground_.offset(Ground::kPosition, each.input).has_value()},
                                     {"end", each.end},
                                     {"lag", each.end - each.position}});
  it.emplace_back("positions", std::move(positions));
  return it;
}

Json Connector::logs(std::uint64_t after, bool with_details) const {
  Json::Array lines;
  for (const Ground::Line& each : ground_.lines())
    if (each.number > after || after > ground_.lines().back().number)
      lines.push_back(Json::Object{{"number", static_cast<std::int64_t>(each.number)},
                                   {"time", format_moment(each.time_ms)},
                                   {"level", each.is_warning ? "warn" : "info"},
                                   {"text", with_details || each.public_bytes == each.text.size()
                                                ? each.text
                                                : each.text.substr(0, each.public_bytes) + ext::kWithheld}});
  return Json::Object{{"lines", std::move(lines)}};
}

}  // namespace braid::connect
