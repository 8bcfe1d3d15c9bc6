// Braid, Apache-2.0.
//
// What the tasks of sinks and of sources have in common on their loop: a thread, failures that are tried again, dead
// letters, memory that is counted, and an end that lets what is under way be committed.
#pragma once

#include "connect/runtime/answers.hpp"
#include "connect/runtime/ground.hpp"

namespace braid::connect {

struct DeadLetter {
  Item item;  ///< as it came
  std::string reason;
};

/// That of replayed dead letters, whose offsets are those of their own topic: so no target takes one for a message that
/// it has had.
inline constexpr std::int32_t kReplayPartition = 1'000'000;
/// The index of the first header that the connector has added, if the record is one of its dead letters.
std::optional<std::size_t> find_dead_headers(const ext::Record& record, std::string_view connector);

Item item_of(const ext::Record& record);
/// What a dead letter was. Nothing when it is another connector's, or was too large to be kept.
std::optional<Item> revived(const ext::Record& record, std::string_view connector);
/// Shows the item, with its time, partition and headers.
ext::Record record_of(const Item& item, std::string_view topic);
/// About what it takes in a batch.
std::size_t size_of(const Item& item);

class RunningTask : protected Mortal {
 public:
  RunningTask(Ground& ground, const PlanRef& plan, std::size_t index, const Turn& turn);
  RunningTask(const RunningTask&) = delete;
  virtual ~RunningTask();

  /// All that its connector reads, whenever that changes. With the first call it begins.
  virtual void read_from(const std::vector<Input>& inputs) = 0;
  /// It begins nothing more. `ended` when what is under way is committed, or has failed.
  void end(std::function<void()> ended);

  /// A driver that is held up cannot call the loop, so somebody has to look now and then.
  void look_for_hold_up();
  /// Empty unless the last attempt has failed, or this one is held up.
  const std::string& error() const { return error_; }
  bool has_begun() const { return has_begun_; }

  /// Whether it waits before a run of refused messages.
  virtual bool is_holding() const = 0;
  /// Lets those messages become dead letters. For a sink that applies to the inputs up to their `until`.
  virtual void stop_holding(std::span<const Input> backlog) = 0;

 protected:
  /// Does what can be done now.
  virtual void advance() = 0;
  bool is_ending() const { return is_ending_; }
  void have_ended();

  /// `again` runs after a pause; not when the task ends, and then that is all.
  void fail(std::string error, std::function<void()> again);
  /// Counts and shows a failure, and returns how long to pause.
  std::int64_t note_failure(std::string error);
  /// The error of a task that holds its position.
  std::string why_holding(std::string_view first_reason) const;
  /// Passes on what the driver has reported.
  void take_notices();
  /// Before a failure that has got further than the last: its pause is half as long, not twice.
  void shorten_pause() { pause_ms_ /= 4; }
  /// Without progress the next pause is longer still: a source may open, and fail again at once.
  void succeed(bool has_progressed = true);
  void count_memory(std::int64_t more_bytes);
  std::size_t held_bytes() const { return static_cast<std::size_t>(held_bytes_); }

  /// `then` when the topic of dead letters is there; it tries until it is.
  void prepare_dead_letters(bool are_any, std::function<void()> then);
  /// Else only its headers are kept. Behind `prepare_dead_letters`.
  bool is_kept_whole(const Item& item, std::string_view reason) const;
  void append_dead_letter(ext::Transaction& transaction, const DeadLetter& letter);
  void count_dead_letters(std::span<const DeadLetter> letters);

  Ground& ground_;
  const PlanRef plan_;
  const std::size_t index_;
  const std::shared_ptr<ext::Thread> thread_;
  const std::shared_ptr<Worker> worker_;
  const std::size_t refusal_limit_ = static_cast<std::size_t>(plan_->options.number("hold_after"));

 private:
  void show_error(std::string error, const char* outlook);

  std::string error_;
  std::vector<std::string> gaps_;  ///< Since its last progress. Each retry finds them again.
  std::int64_t pause_ms_ = 0, held_bytes_ = 0, most_letter_bytes_ = 0;
  std::size_t pausing_ = 0;
  bool has_begun_ = false, is_ending_ = false;
  std::function<void()> ended_;
};

std::unique_ptr<RunningTask> make_sink_task(Ground& ground, const PlanRef& plan, std::size_t index, const Turn& turn);

std::unique_ptr<RunningTask> make_source_task(Ground& ground, const PlanRef& plan, std::size_t index, const Turn& turn);
/// For such a task of a source that is called. `path`: what stands behind the connector's name.
void give_call(RunningTask& source, const ext::Request& request, std::string path, Respond respond);

}  // namespace braid::connect
