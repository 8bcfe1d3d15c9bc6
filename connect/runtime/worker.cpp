// Braid, Apache-2.0.
#include "connect/runtime/worker.hpp"
#include "connect/http/client.hpp"
#include "connect/values/times.hpp"
#include "rules/json_text.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

namespace braid::connect {
namespace {

constexpr std::size_t kMostReasonBytes = 1000;
/// What is shorter would be found in any sentence, and hiding it there would tell what it is.
constexpr std::size_t kLeastSecretBytes = 4;
constexpr std::int64_t kLookForTurnMs = 5;

}  // namespace

std::shared_ptr<Worker> Worker::start(ext::Thread& thread, PlanRef plan, std::size_t index, Turn turn) {
  const auto worker = std::make_shared<Worker>(std::move(plan), index, std::move(turn));
  thread.hold(std::shared_ptr<void>(nullptr, [worker](void*) {
    worker->close();
    worker->turn_ = {};
  }));
  return worker;
}

Worker::Worker(PlanRef its_plan, std::size_t index, Turn turn)
    : plan(std::move(its_plan)),
      task{plan->options, index, static_cast<std::size_t>(plan->options.number("tasks"))},
      turn_(std::move(turn)),
      writes_times_as_text_(plan->options.has("time_format") && plan->options.text("time_format") == "text") {
  task.report_gap = [this](std::string why) { notices.add_gap(harmless(std::move(why))); };
  task.warn = [this](std::string text) { notices.add_warning(harmless(std::move(text))); };
  task.report_ignored_field = [this](std::string_view name) { notices.add_field(&Notices::ignored, name); };
  task.report_overflow = [this](std::string_view name) { notices.add_field(&Notices::overflowed, name); };
  task.held_up = [this](std::string why) { exchange_hold_up(harmless(std::move(why))); };
}

std::string Worker::exchange_hold_up(std::string why) {
  const std::lock_guard lock(mutex_);
  return std::exchange(hold_up_, std::move(why));
}

void Worker::open(std::string_view position) {
  for (std::int64_t left_ms = plan->options.number("timeout"); left_ms > 0; left_ms -= kLookForTurnMs) {
    std::erase_if(turn_.before, [](const auto& each) { return each.expired(); });
    if (turn_.before.empty()) break;
    if (task.is_ending) throw Unavailable("it ends");
    std::this_thread::sleep_for(std::chrono::milliseconds(kLookForTurnMs));
  }
  turn_.before.clear();
  secrets_.clear();
  task.options = resolve_options(*plan, secrets_);
  // A server may quote the request's Authorization header.
  if (task.options.has("user") && task.options.has("password") && !task.options.text("password").empty())
    secrets_.insert(secrets_.begin(), http::base64_of(task.options.text("user") + ':' + task.options.text("password")));
  const Driver& driver = *plan->preset->driver;
  if (is_clustered && driver.is_node_local && driver.is_node_local(task.options))
    throw Unavailable(kNodeLocalInCluster);
  if (driver.open_sink) sink = driver.open_sink(task);
  if (driver.open_source) source = driver.open_source(task, position);
  is_open_ = true;
}

void Worker::close() {
  is_open_ = false;
  sink.reset();
  source.reset();
}

std::string Worker::attempt(std::string_view position, const std::function<void()>& work) {
  std::string error = "its driver has failed";
  try {
    if (!is_open_) open(position);
    work();
    error.clear();
  } catch (const std::exception& thrown) {
    if (std::string said = harmless(thrown.what()); !said.empty()) error = std::move(said);
  } catch (...) {
  }
  if (!error.empty()) close();
  exchange_hold_up({});
  return error;
}

std::string Worker::harmless(std::string text) const {
  for (const std::string& secret : secrets_)
    for (std::size_t at = 0; secret.size() >= kLeastSecretBytes && (at = text.find(secret, at)) != std::string::npos;
         at += kHidden.size())
      text.replace(at, secret.size(), kHidden);
  text.resize(std::min(text.size(), kMostReasonBytes));
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' '; }, ' ');
  return text.erase(text.find_last_not_of(' ') + 1);
}

std::string Worker::inspect(const std::function<void(const Task&)>& work) try {
  secrets_.clear();
  task.options = resolve_options(*plan, secrets_);
  work(task);
  return {};
} catch (const std::exception& thrown) {
  return harmless(thrown.what());
}

std::string Worker::check_node() try {
  const Options options = resolve_options(*plan, secrets_);
  for (const char* name : {"tls.ca", "tls.certificate", "tls.key"})
    if (options.has(name) && !options.text(name).empty() && ::access(options.text(name).c_str(), R_OK) != 0)
      throw Unavailable(std::string(name) + ": the broker cannot read '" + options.text(name) + "'");
  if (plan->preset->driver->check_node) plan->preset->driver->check_node(options);
  return {};
} catch (const std::exception& thrown) {
  return harmless(thrown.what());
}

bool Worker::shape(Item& item) const {
  if (plan->filter || plan->transform) {
    const ItemView view(item);
    if (plan->filter && !plan->filter->is_true(view)) return false;
    if (plan->transform && item.value) {
      std::string types;
      item.value = plan->transform->text(view, &types);
      item.value_types = std::move(types);
      item.row_type.reset();
      item.is_sparkplug = false;
    }
  }
  // A transform may have made something else than JSON.
  if (writes_times_as_text_ && item.value && !item.value_types.empty() && rules::check_document(*item.value).empty()) {
    const Json converted = values::with_times_as_text(read_document(*item.value, std::exchange(item.value_types, {})));
    item.value = to_typed_json(converted, item.value_types);
  }
  return true;
}

void Worker::probe() const {
  if (sink) sink->probe();
  if (source) source->probe();
}

std::vector<std::string> find_missing_topics(const Plan& plan, ext::Broker& broker) {
  std::vector<std::string> missing;
  const auto is_there = [&broker](const std::string& topic) { return broker.find_topic(topic).has_value(); };
  for (const std::string& each : plan.topics)
    if (!is_there(each)) missing.push_back("there is no topic " + each);
  for (const std::string& each : plan.names)
    if (std::ranges::none_of(broker.topics_storing(each), is_there))
      missing.push_back("no topic stores " + each + ": create a topic named after its first level, or add a route");
  return missing;
}

void probe(ext::Host& host, const PlanRef& plan, std::function<void(Json)> done) {
  const auto thread = host.broker().start_thread();
  const auto worker = Worker::start(*thread, plan, 0, {});
  const auto error = std::make_shared<std::string>();
  const auto finish = [&host, worker, thread, error, done] {
    Json::Array notes;
    for (const std::string& each : find_missing_topics(*worker->plan, host.broker())) notes.emplace_back(each);
    for (const std::string& each : worker->notices.take().warnings) notes.emplace_back(each);
    done(Json::Object{{"name", worker->plan->name}, {"error", *error}, {"notes", std::move(notes)}});
  };
  thread->run([worker, error] { *error = worker->attempt({}, [&] { worker->probe(); }); }, finish);
}

}  // namespace braid::connect
