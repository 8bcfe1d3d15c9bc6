// Braid, Apache-2.0.
//
// The requests about a connector's Iceberg table. They work whether its tasks run or not.
#include <set>

#include "connect/driver/inbox.hpp"
#include "connect/iceberg/presets.hpp"
#include "connect/runtime/connector.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kMostTableCalls = 64;

ext::Response no_such_table(const std::string& name) {
  return problem(404, "unknown_table", "there is no table '" + name + "'");
}

}  // namespace

std::optional<std::vector<std::string>> Connector::table_topics() const {
  if (!plan_ || plan_->preset->driver != &iceberg::table_driver()) return std::nullopt;
  std::set<std::string> topics(plan_->topics.begin(), plan_->topics.end());
  for (const Input& each : inputs_)
    if (!each.is_replay) topics.insert(each.topic.name);
  if (topics.empty()) topics.insert(inbox_of(plan_->name));
  return std::vector(topics.begin(), topics.end());
}

void Connector::run_on_table(std::function<void(const Task&)> work, std::function<void(const std::string&)> done) {
  if (table_calls_ >= kMostTableCalls) return done("too many requests for this table are under way");
  if (table_calls_++ == 0) table_thread_ = ground_.broker.start_thread();
  const auto error = std::make_shared<std::string>();
  const auto release = alive([this] {
    if (--table_calls_ == 0) table_thread_.reset();
  });
  // The callback keeps the thread, so that the request is answered even if the connector is deleted meanwhile.
  table_thread_->run([plan = plan_, work = std::move(work), error] { *error = Worker(plan, 0, {}).inspect(work); },
                     [thread = table_thread_, error, release, done = std::move(done)] {
                       release();
                       done(*error);
                     });
}

void Connector::list_table_topics(const Respond& respond) const {
  if (!plan_ && mistakes_.empty()) return respond(problem(503, "unavailable", "the connector is starting; try again"));
  const auto topics = table_topics();
  respond(topics ? json_answer(Json::Object{{"topics", Json::Array(topics->begin(), topics->end())}})
                 : no_such_table(ground_.name));
}

void Connector::load_table(const Respond& respond) {
  if (!table_topics()) return respond(no_such_table(ground_.name));
  const auto body = std::make_shared<std::string>();
  const auto load = [body](const Task& task) {
    if (const Json table = iceberg::load_table(task); !table.get<std::nullptr_t>()) *body = to_json(table);
  };
  run_on_table(load, [body, respond, name = ground_.name](const std::string& error) {
    if (!error.empty()) return respond(problem(503, "unavailable", error));
    respond(body->empty() ? no_such_table(name) : ext::Response{200, std::move(*body), true});
  });
}

void Connector::purge_table(Respond respond) {
  const auto prepare = [this](const Decide& decide) {
    if (!table_topics()) return decide({}, no_such_table(ground_.name));
    if (!plan_->options.text("catalog.url").empty())
      return decide({}, problem(409, "other_catalog", "the table belongs to another catalog; drop it there"));
    run_on_table(iceberg::purge_table, alive([this, decide](const std::string& error) {
                   if (!error.empty()) return decide({}, problem(503, "unavailable", error));
                   decide([this](ext::Transaction& transaction) { erase_state(transaction); },
                          json_answer(Json::Object{{"name", ground_.name}, {"result", "deleted"}}));
                 }));
  };
  change({prepare, std::move(respond)});
}

}  // namespace braid::connect
