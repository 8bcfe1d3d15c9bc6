// Braid, Apache-2.0.
//
// The part of a task that lives on its thread: the driver, and the secrets that it was opened with.
#pragma once

#include <braid/built_in.hpp>
#include <mutex>

#include "connect/runtime/notices.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::connect {

/// Two drivers of one task must not work at once: what the earlier one still writes would overtake, and a file or a
/// replication slot has one user. So all workers of a start keep `own`, and wait until those `before` have gone.
struct Turn {
  std::shared_ptr<void> own = {};
  std::vector<std::weak_ptr<void>> before = {};
};

class Worker {
 public:
  /// Its driver is destroyed on `thread`.
  static std::shared_ptr<Worker> start(ext::Thread& thread, PlanRef plan, std::size_t index, Turn turn);
  Worker(PlanRef its_plan, std::size_t index, Turn turn);

  /// Opens the driver unless it is open, and runs `work`. Returns what was thrown, and then the driver is destroyed.
  std::string attempt(std::string_view position, const std::function<void()>& work);
  /// Runs `work` with the resolved options, and opens no driver. Returns what was thrown.
  std::string inspect(const std::function<void(const Task&)>& work);
  /// Fit to be shown: short, and without secrets.
  std::string harmless(std::string text) const;
  /// What would keep the driver from opening on this node, as far as that shows without connecting. Empty: nothing.
  std::string check_node();
  /// Lets the open driver check what it would otherwise notice only with a message.
  void probe() const;
  /// Applies `filter`, `transform` and `time_format`. False: it is passed over. Throws Refused.
  bool shape(Item& item) const;
  /// For the loop: what `held_up` was told within the attempt that is under way, if that is news.
  std::string take_hold_up() { return exchange_hold_up({}); }

  const PlanRef plan;
  Task task;                                  ///< its `is_ending` is for the loop too
  std::atomic<bool> fetches_no_more = false;  ///< so is this. What was fetched can still be acknowledged
  std::atomic<bool> is_clustered = false;
  NoticeBox notices;
  std::unique_ptr<Sink> sink;
  std::unique_ptr<Source> source;

 private:
  void open(std::string_view position);
  void close();
  std::string exchange_hold_up(std::string why);

  Turn turn_;
  const bool writes_times_as_text_;
  bool is_open_ = false;
  std::vector<std::string> secrets_;
  std::mutex mutex_;
  std::string hold_up_;  ///< under it
};

/// Opens a driver and no more. `done` gets the `name`, the `error` or an empty text, and `notes` on what is missing.
void probe(ext::Host& host, const PlanRef& plan, std::function<void(Json)> done);

/// Returns a sentence for each topic that a sink is to read and that does not exist.
std::vector<std::string> find_missing_topics(const Plan& plan, ext::Broker& broker);

}  // namespace braid::connect
