// Braid, Apache-2.0.
//
// One connector, at the leader of its shard. All that it is stands in the shard's state, so a change is: the tasks end,
// a transaction is committed, and it starts from that state, as it does after a crash or on another node.
#pragma once

#include "connect/runtime/dead_letter_count.hpp"
#include "connect/runtime/health.hpp"
#include "connect/runtime/running_task.hpp"

namespace braid::connect {

class Connector : private Mortal {
 public:
  /// `gone`: it has no settings and nothing to do, and may be destroyed in a later turn.
  Connector(ext::Shard& shard, NodeShare& node, std::string name, std::function<void()> gone);
  Connector(const Connector&) = delete;

  bool exists() const { return ground_.stored(Ground::kSettings).has_value(); }
  bool is_at_rest() const { return changes_.empty(); }
  void topics_have_changed();

  // connector_status.cpp
  void describe(bool with_details, std::function<void(Json)> done);
  Json logs(std::uint64_t after, bool with_details) const;
  /// Waits up to `within_ms` for the first attempt of each task. `done` gets the error of one that failed, if any.
  void await_start(std::int64_t within_ms, std::function<void(std::string)> done);

  // connector_changes.cpp
  /// `wanted`: of a new one.
  void apply(Settings settings, bool must_be_new, std::string wanted, Respond respond);
  void remove(Respond respond);
  /// "running", "paused" or "stopped"; empty: as it is, and its tasks begin anew.
  void set_wanted(std::string wanted, Respond respond);
  void reset(Json where, Respond respond);
  void replay_dead_letters(Respond respond);
  /// Lets the messages before which it holds become dead letters.
  void stop_holding(Respond respond);
  void probe_target(Respond respond);
  void take_call(const ext::Request& request, std::string path, Respond respond);

  // connector_table.cpp
  /// The topics whose messages its Iceberg table gets. Nothing if it has no table.
  std::optional<std::vector<std::string>> table_topics() const;
  void list_table_topics(const Respond& respond) const;
  /// Reads the table's current metadata from its catalog.
  void load_table(const Respond& respond);
  /// Deletes the connector, and the files of its table.
  void purge_table(Respond respond);

 private:
  using Fill = std::function<void(ext::Transaction&)>;
  /// Without `fill` nothing is changed.
  using Decide = std::function<void(Fill fill, ext::Response answer)>;
  struct Change {
    std::function<void(const Decide&)> prepare;  ///< when no task runs
    Respond respond;
    bool may_be_new = false;
  };

  // connector.cpp
  void change(Change wanted);
  void change_next();
  void end_tasks(std::function<void()> then);
  void conclude_change(const Fill& fill, const ext::Response& answer);
  void start_from_state(std::function<void()> then);
  void start_tasks();
  std::string wanted() const { return ground_.stored(Ground::kWanted).value_or("running"); }
  Settings settings() const;
  void plan_for(Settings given, std::function<void(const Result<PlanRef, std::vector<Mistake>>&)> done);
  void find_inputs(const PlanRef& plan, std::function<void(std::vector<Input>)> done);
  void add_replays(const Plan& plan, std::vector<Input>& inputs) const;
  void remember_storing_topics();
  void forget_deleted_topics(std::vector<Input> read_before);

  // connector_table.cpp
  /// Runs `work` beside the tasks, on one thread for all such calls. `done` gets the error, if any.
  void run_on_table(std::function<void(const Task&)> work, std::function<void(const std::string&)> done);

  // connector_status.cpp
  struct Measured {
    Input input;
    std::int64_t position = 0, end = 0;
    std::int64_t gone = 0;  ///< offsets before these that it has not read
    std::int64_t expiring = 0;
  };
  void measure(std::function<void(const std::vector<Measured>&)> done);
  void measure_soon();
  std::string state() const;
  std::string error() const;
  bool is_holding() const;
  Json::Array source_positions() const;
  Json description(const std::vector<Measured>& measured, std::int64_t dead_letters, bool with_details) const;

  // connector_changes.cpp
  void apply_plan(const PlanRef& plan, bool must_be_new, const std::string& wanted, const Decide& decide);
  /// An offset; or by time, as Broker::find_offset takes it.
  struct Aim {
    Input input;
    std::optional<std::int64_t> offset = {}, time_ms = {};
  };
  void aim_at(std::vector<Aim> aims, std::string_view kind, Fill more, ext::Response answer, const Decide& decide);
  void erase_state(ext::Transaction& transaction) const;
  void reset_sink(std::span<const Json> places, const Decide& decide);
  void reset_source(std::span<const Json> places, const Decide& decide);

  Ground ground_;
  ConnectorHealth health_{ground_, [this] { return is_holding(); }};
  DeadLetterCount dead_letters_{ground_};
  const std::function<void()> gone_;
  PlanRef plan_;
  std::string mistakes_;  ///< why there is none: its settings are not those of this version
  std::vector<Input> inputs_;
  std::vector<std::unique_ptr<RunningTask>> tasks_;
  std::deque<Change> changes_;            ///< the first is under way
  std::uint64_t starts_ = 0, looks_ = 0;  ///< an answer is of use while these are as they were
  std::size_t calls_ = 0, table_calls_ = 0;
  std::shared_ptr<ext::Thread> table_thread_;  ///< It exists while `table_calls_` is not 0.
  bool will_look_at_topics_ = false, will_measure_ = false;
};

}  // namespace braid::connect
