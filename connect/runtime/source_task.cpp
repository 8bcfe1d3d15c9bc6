// Braid, Apache-2.0.
//
// Fetch, commit, acknowledge, and again. The items and the position behind them are one transaction, so a source that
// can go back to a position delivers once. A source that is called has its calls in the place of a fetch.
#include <algorithm>

#include "config/units.hpp"
#include "connect/runtime/answers.hpp"
#include "connect/runtime/source_haul.hpp"

namespace braid::connect {
namespace {

/// Of one transaction, for the loop's sake: what a driver brings beyond it goes before its position does.
constexpr std::size_t kItemsAtOnce = 5000, kBytesAtOnce = 5 << 20;
/// The same of names that no topic stores.
constexpr std::size_t kPublishedAtOnce = 500, kPublishedBytesAtOnce = 256 << 10;
constexpr std::size_t kReplayBytes = 256 << 10, kCallBytes = 1024;

class SourceTask final : public RunningTask {
 public:
  using RunningTask::RunningTask;
  ~SourceTask() override {
    const ext::Response refusal =
        problem(503, "unavailable", "the connector has ended; what was sent may have been stored");
    for (const auto& each : called_) each.second(refusal);
    for (const Respond& each : responds_) each(refusal);
  }

  void read_from(const std::vector<Input>& inputs) override {
    if (std::exchange(has_inputs_, true)) return;
    if (index_ == 0) replays_ = inputs;
    refusals_ = static_cast<std::size_t>(parse_integer(ground_.stored(refusals_key()).value_or("")).value_or(0));
    open();
  }

  bool is_holding() const override { return is_holding_; }
  void stop_holding(std::span<const Input>) override { is_waived_ = is_holding_; }

  void take_call(const ext::Request& request, std::string path, Respond respond) {
    if (is_ending() || !error().empty())
      return respond(problem(503, "unavailable", "the connector cannot accept it now"));
    if (held_bytes() >= ground_.node.bytes_of_task(ground_.broker))
      return respond(problem(503, "overloaded", "too many calls are pending; try again later"));
    Haul::Called called{
        {std::move(path), request.query, request.headers, request.body}, request.may_append, request.may_publish};
    count_memory(bytes_of(called));
    called_.emplace_back(std::move(called), std::move(respond));
    advance();
  }

 private:
  static std::int64_t bytes_of(const Haul::Called& called) {
    std::size_t bytes = kCallBytes + called.call.body.size();
    for (const auto& [name, value] : called.call.headers) bytes += name.size() + value.size();
    return static_cast<std::int64_t>(bytes);
  }
  std::string position_key() const { return std::string(Ground::kPosition) + std::to_string(index_); }
  std::string refusals_key() const { return std::string(Ground::kRefused) + std::to_string(index_); }
  std::string position() const { return ground_.stored(position_key()).value_or(""); }

  /// Runs `work` with an open driver, and `then` unless that fails.
  void on_thread(std::function<void(Worker&, Haul&)> work, std::function<void()> then) {
    is_busy_ = true;
    if (!haul_) haul_ = std::make_shared<Haul>();
    haul_->position = position();
    const auto attempt = [worker = worker_, haul = haul_, work = std::move(work), spent = std::move(spent_)] {
      if (spent) *spent = {};
      haul->error = worker->attempt(haul->position, [&] { work(*worker, *haul); });
    };
    thread_->run(attempt, alive([this, then] {
                   take_notices();
                   if (haul_->error.empty()) return then();
                   const std::string error = haul_->error;
                   for (Haul::Called& each : haul_->calls)
                     each.answer = problem(503, "unavailable", "the connector cannot accept it now");
                   answer_calls();
                   spent_ = std::move(haul_);
                   fail(error, [this] { open(); });
                 }));
  }

  void open() {
    owes_acknowledgement_ = false;
    on_thread([](Worker&, Haul&) {},
              [this] {
                succeed(false);
                is_busy_ = false;
                advance();
              });
  }

  void advance() override {
    if (is_busy_) return;
    const bool acknowledges = std::exchange(owes_acknowledgement_, false);
    if (acknowledges || (!is_ending() && replays_.empty() && !plan_->preset->driver->take_call))
      return fetch(acknowledges);
    if (is_ending()) return have_ended();
    if (!replays_.empty()) return replay();
    if (!called_.empty()) take_calls();
  }

  void fetch(bool acknowledges) {
    const auto work = [acknowledges](Worker& worker, Haul& haul) {
      if (acknowledges) worker.source->acknowledge();
      haul.fetch(worker);
    };
    on_thread(work, [this] {
      if (haul_->items.empty() && haul_->filtered == 0 && haul_->position == position()) return finish_haul();
      store([this](ext::Transaction& transaction) {
        if (haul_->position != position()) transaction.put(ground_.key(position_key()), haul_->position);
        owes_acknowledgement_ = true;
      });
    });
  }

  void take_calls() {
    haul_ = std::make_shared<Haul>();
    for (std::int64_t bytes = 0; !called_.empty() && bytes < plan_->options.number("batch.bytes") &&
                                 std::ssize(responds_) < plan_->options.number("batch.count");
         called_.pop_front()) {
      bytes += bytes_of(haul_->calls.emplace_back(std::move(called_.front().first)));
      responds_.push_back(std::move(called_.front().second));
    }
    on_thread([](Worker& worker, Haul& haul) { haul.take_calls(worker); }, [this] { check_rights(0); });
  }

  /// Of a call all is stored, or nothing.
  void check_rights(std::size_t first) {
    const std::size_t end = std::min(haul_->items.size(), first + kItemsAtOnce);
    for (const Haul::Routed& each : std::span(haul_->items).subspan(first, end - first)) {
      Haul::Called& called = haul_->calls[each.call];
      if (plan_->is_to_name ? !called.may_publish(each.to, ground_.broker.topic_storing(each.to))
                            : !called.may_append(each.to))
        called.answer = problem(403, "forbidden", "no ACL allows its sender to write to '" + each.to + "'");
    }
    if (end < haul_->items.size()) return void(ground_.shard.after(0, alive([this, end] { check_rights(end); })));
    std::erase_if(haul_->items,
                  [this](const Haul::Routed& each) { return haul_->calls[each.call].answer.status != 200; });
    store([](ext::Transaction&) {});
  }

  void answer_calls() {
    for (std::size_t i = 0; i < responds_.size(); ++i) {
      responds_[i](haul_->calls[i].answer);
      count_memory(-bytes_of(haul_->calls[i]));
    }
    responds_.clear();
  }

  void replay() {
    const Input input = replays_.back();
    const std::int64_t from = ground_.offset(Ground::kReplayed, input).value_or(0);
    if (from >= input.until) return replays_.pop_back(), advance();
    is_busy_ = true;
    const auto fetched = [this, input](const std::shared_ptr<const ext::Fetched>& got) {
      if (got->status.code == ext::Status::Code::not_found) return replays_.pop_back(), open();
      if (!got->status) return fail("it cannot read its dead letters: " + got->status.text, [this] { open(); });
      const std::int64_t next = std::min(got->next, input.until);
      on_thread([got, input](Worker& worker, Haul& haul) { haul.revive(worker, got->records, input.until); },
                [this, input, next] {
                  store([this, input, next](ext::Transaction& transaction) {
                    ground_.put_offset(transaction, Ground::kReplayed, input, next);
                  });
                });
    };
    ground_.broker.fetch(input.topic.name, input.partition, from, kReplayBytes, alive(fetched));
  }

  // -- storing --------------------------------------------------------------------------------------------------------

  /// `conclude` adds to the last transaction.
  void store(std::function<void(ext::Transaction&)> conclude) {
    conclude_ = std::move(conclude);
    most_items_ = kItemsAtOnce;  // whatever the last haul was narrowed down to
    count_memory(static_cast<std::int64_t>(haul_->bytes));
    store_from(0);
  }

  /// Finds the topics of the items that the next transaction has. One that is missing is made first.
  void store_from(std::size_t first) {
    std::map<std::string, std::optional<ext::TopicInfo>> topics;
    std::size_t end = first, bytes = 0, published = 0, published_bytes = 0;
    for (; end < haul_->items.size() && end - first < most_items_ && bytes < kBytesAtOnce &&
           published < kPublishedAtOnce && published_bytes < kPublishedBytesAtOnce;
         ++end) {
      Haul::Routed& each = haul_->items[end];
      const std::size_t size = size_of(each.item) + (each.transformed ? each.transformed->size() : 0);
      bytes += size;
      if (!each.refusal.empty()) continue;
      each.topic = plan_->is_to_name ? ground_.broker.topic_storing(each.to) : each.to;
      if (each.topic.empty()) {
        ++published;
        published_bytes += size;
        continue;
      }
      const auto [known, is_new] = topics.try_emplace(each.topic);
      if (is_new) known->second = ground_.broker.find_topic(each.topic);
      if (!known->second) return make_topic(each.topic, first);
      check_fit(each, *known->second);
    }
    if (!holds_before(first, end)) publish(first, end);
  }

  /// True if these items contain a long run of refusals. None of them is stored then, and they are tried again.
  bool holds_before(std::size_t first, std::size_t end) {
    if (refusal_limit_ == 0 || is_waived_ || !haul_->can_wait) return false;
    std::size_t run = refusals_;
    for (const Haul::Routed& each : std::span(haul_->items).subspan(first, end - first)) {
      run = each.refusal.empty() ? 0 : run + 1;
      if (run < refusal_limit_) continue;
      is_holding_ = true;
      fail(why_holding(each.refusal), [this, first] {
        for (Haul::Routed& again : std::span(haul_->items).subspan(first))
          if (!again.is_refusal_final) again.refusal.clear();
        store_from(first);
      });
      return true;
    }
    return false;
  }

  /// The length of the run of refusals after these items.
  std::size_t refusals_after(std::span<const Haul::Routed> items) const {
    if (!haul_->can_wait) return refusals_;
    std::size_t run = refusals_;
    for (const Haul::Routed& each : items) run = each.refusal.empty() || is_waived_ ? 0 : run + 1;
    return run;
  }

  void check_fit(Haul::Routed& routed, const ext::TopicInfo& topic) const {
    std::size_t size = size_of(routed.item) + (plan_->is_to_name ? routed.to.size() : 0);
    if (routed.transformed) size = size - routed.item.value->size() + routed.transformed->size();
    if (std::cmp_greater(size, topic.max_message_bytes)) routed.refusal = "it is too large for " + topic.name;
    if (topic.needs_keys && !routed.item.key && !plan_->is_to_name)
      routed.refusal = topic.name + " is compacted, and it has no key";
  }

  void make_topic(const std::string& topic, std::size_t first) {
    const auto made = [this, topic, first](const ext::Status& status) {
      if (ground_.broker.find_topic(topic)) return store_from(first);
      const std::string why = "the topic " + topic + " cannot be created: " + status.text;
      // One name for all is a mistake of the settings, and not of a message.
      if (status.code != ext::Status::Code::invalid || plan_->to->literals().size() == 1)
        return fail(why, [this, first] { store_from(first); });
      for (Haul::Routed& each : std::span(haul_->items).subspan(first))
        if (each.to == topic) each.refusal = why;
      store_from(first);
    };
    ground_.shard.create_topic(topic, static_cast<std::int32_t>(plan_->options.number("to.partitions")), alive(made));
  }

  /// Names that no topic stores are in no transaction: they are out before the position behind them is committed.
  void publish(std::size_t first, std::size_t end) {
    struct Sending {
      std::size_t open = 1;
      std::string error;
    };
    const auto sending = std::make_shared<Sending>();
    const auto one_less = [this, sending, first, end] {
      if (--sending->open != 0) return;
      sending->error.empty() ? commit(first, end)
                             : fail("it cannot publish: " + sending->error, [this, first] { store_from(first); });
    };
    for (Haul::Routed& each : std::span(haul_->items).subspan(first, end - first)) {
      if (!each.refusal.empty() || !each.topic.empty()) continue;
      ++sending->open;
      ground_.shard.publish(
          {each.to, {}, each.transformed ? *each.transformed : each.item.value.value_or(""), each.item.headers},
          alive([&each, sending, one_less](const ext::Status& status) {
            if (!status) (status.code == ext::Status::Code::invalid ? each.refusal : sending->error) = status.text;
            one_less();
          }));
    }
    one_less();
  }

  void commit(std::size_t first, std::size_t end) {
    const auto items = std::span(haul_->items).subspan(first, end - first);
    const auto dead = std::make_shared<std::vector<DeadLetter>>();
    for (const Haul::Routed& each : items)
      if (!each.refusal.empty()) dead->push_back({each.item, each.refusal});
    const std::size_t refusals = refusals_after(items);
    const auto fill = [this, items, dead, end, refusals](ext::Transaction& transaction) {
      if (refusals != refusals_)
        transaction.put(ground_.key(refusals_key()),
                        refusals == 0 ? std::nullopt : std::optional(std::to_string(refusals)));
      for (const Haul::Routed& each : items) {
        if (!each.refusal.empty() || each.topic.empty()) continue;
        ext::Record record = record_of(each.item, each.topic);
        if (each.transformed) record.value = *each.transformed;
        if (plan_->is_to_name) record.key = each.to;
        transaction.append_record(record);
      }
      for (const DeadLetter& each : *dead) append_dead_letter(transaction, each);
      if (end == haul_->items.size()) conclude_(transaction);
    };
    const auto committed = [this, items, dead, first, end, refusals](const ext::Status& status) {
      if (status.code == ext::Status::Code::invalid && items.size() > dead->size())
        return narrow_down(first, end, status.text);
      most_items_ = std::min(2 * most_items_, kItemsAtOnce);
      if (!status) return fail("it cannot commit: " + status.text, [this, first] { store_from(first); });
      refusals_ = refusals;
      is_holding_ = false;
      if (items.size() > dead->size()) is_waived_ = false;
      succeed();
      count_dead_letters(*dead);
      *ground_.messages += std::ssize(items) - std::ssize(*dead);
      std::int64_t bytes = 0;
      for (const Haul::Routed& each : items)
        if (each.refusal.empty())
          bytes +=
              (each.item.key ? std::ssize(*each.item.key) : 0) + (each.item.value ? std::ssize(*each.item.value) : 0);
      *ground_.bytes += bytes;
      if (end < haul_->items.size()) return store_from(end);
      *ground_.filtered += haul_->filtered;
      count_memory(-static_cast<std::int64_t>(haul_->bytes));
      finish_haul();
    };
    prepare_dead_letters(!dead->empty(), [this, items, first, fill, committed] {
      const std::string why = why_not_kept(items);
      why.empty() ? ground_.shard.commit(alive(fill), alive(committed))
                  : fail(why, [this, first] { store_from(first); });
    });
  }

  /// What is too large even for a dead letter is in no log, and must not be acknowledged. Its caller can be told; any
  /// other source stops before it.
  std::string why_not_kept(std::span<Haul::Routed> items) {
    std::string why;
    for (Haul::Routed& each : items) {
      if (each.refusal.empty() || is_kept_whole(each.item, each.refusal)) continue;
      if (!haul_->calls.empty()) {
        haul_->calls[each.call].answer = problem(413, "too_large", "a message is not stored: " + each.refusal);
        continue;
      }
      why = "a message is too large for " + plan_->dead_letters + ", where it belongs because " + each.refusal +
            ": raise max.message.bytes";
      if (!each.topic.empty()) each.refusal.clear();  // that topic may be the one that is changed
    }
    return why;
  }

  /// A topic will never take one of them, for its schema perhaps. Which one is found by halving.
  void narrow_down(std::size_t first, std::size_t end, const std::string& reason) {
    most_items_ = std::max<std::size_t>((end - first) / 2, 1);
    if (end - first == 1) haul_->items[first].refusal = reason;
    store_from(first);
  }

  void finish_haul() {
    answer_calls();
    spent_ = std::move(haul_);
    is_busy_ = false;
    advance();
  }

  bool has_inputs_ = false, is_busy_ = true, owes_acknowledgement_ = false;
  std::size_t refusals_ = 0;  ///< Dead letters in a row, directly before its position.
  bool is_holding_ = false;
  bool is_waived_ = false;  ///< It does not hold until a message is accepted.
  std::size_t most_items_ = kItemsAtOnce;
  std::vector<Input> replays_;
  std::deque<std::pair<Haul::Called, Respond>> called_;  ///< that wait
  std::shared_ptr<Haul> haul_, spent_;                   ///< the second is freed on the thread
  std::vector<Respond> responds_;                        ///< for the calls of the haul
  std::function<void(ext::Transaction&)> conclude_;
};

}  // namespace

std::unique_ptr<RunningTask> make_source_task(Ground& ground, const PlanRef& plan, std::size_t index,
                                              const Turn& turn) {
  return std::make_unique<SourceTask>(ground, plan, index, turn);
}

void give_call(RunningTask& source, const ext::Request& request, std::string path, Respond respond) {
  static_cast<SourceTask&>(source).take_call(request, std::move(path), std::move(respond));
}

}  // namespace braid::connect
