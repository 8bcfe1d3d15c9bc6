// Braid, Apache-2.0.
//
// The actor behind TopicSchemas. It keeps what the registry has answered, by topic, until the registry changes or ten
// seconds have passed (a mirror may write to its topic unseen). What is small is read at once; what is large on another
// thread, one at a time for the loop, and topics take turns.
#pragma once

#include <unordered_set>

#include "actors/hooks/hooks.hpp"
#include "actors/log/services.hpp"
#include "actors/registry/dead_letters.hpp"
#include "actors/registry/registry.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "actors/registry/turns.hpp"
#include "model/batch_walker.hpp"
#include "runtime/pinned.hpp"

namespace braid {

/// Its functions are called in the midst of other actors. What they cannot do there comes to it as this.
struct CheckerWork {
  std::function<void()> run;
};
using CheckerActor = Interface<Takes<CheckerWork>>;

class SchemaChecker final : public Pinned<CheckerActor::base>, public TopicSchemas {
 public:
  SchemaChecker(caf::actor_config& config, Loop& loop, LogServices& services, SchemaRegistry registry,
                RegistryChanges changes);
  const char* name() const override { return "schema-checker"; }

  std::optional<schemas::Reading> read_now(const schemas::Question& question) override;
  void read_later(const schemas::Question& question, std::function<void(schemas::Reading&)> then) override;
  void learn(std::string topic, KnownRef has, schemas::Wanted wanted, std::function<void(KnownRef)> then) override;
  void sift(TopicRef topic, Bytes batch, bool can_refuse, std::uint64_t publisher,
            std::function<void(const Sifted&)> then) override;

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  void soon(std::function<void()> work);

  // checker_reading.cpp
  using FoundRef = std::shared_ptr<const schemas::Found>;
  struct Job;
  struct JobInLine {
    std::shared_ptr<Job> job;
    std::size_t bytes = 0;
  };
  struct Fetcher {
    std::function<void(const FoundRef&, bool is_current)> then;
    int tries_left = 0;
  };
  KnownRef known_of(std::string_view topic);
  void keep(const std::string& topic, const schemas::Wanted& wanted, const FoundRef& found);
  void forget_known();
  void fetch(const schemas::Wanted& wanted, std::function<void(const FoundRef&, bool is_current)> then);
  void ask_registry(std::pair<std::uint64_t, schemas::Wanted> key);
  std::optional<schemas::Reading> read_here(const schemas::Question& question, const KnownRef& known);
  void go_on(const std::shared_ptr<Job>& job, std::optional<schemas::Reading> reading);
  void work_off_line();

  // checker_verdicts.cpp
  struct Sifting;
  void follow_topics();
  TopicRef find_asking(std::string_view name) const;
  ext::Verdict judge(HookedMessage& message);
  ext::Verdict judge_for(std::vector<TopicRef> topics, bool is_queued, ext::Message& message,
                         std::shared_ptr<ext::Postponed> postponed, bool has_caught_up = false);
  /// Judges the message again when this node has all schemas that are registered by now.
  ext::Verdict judge_after_catching_up(std::vector<TopicRef> topics, bool is_queued, ext::Message& message,
                                       std::shared_ptr<ext::Postponed> postponed);
  ext::Verdict act(const Topic& topic, const schemas::Reading& reading, ext::Message& message,
                   std::shared_ptr<ext::Postponed> postponed);
  ext::Verdict refuse(const std::string& reason, ext::Message& message);
  void confirm_lead(ext::Done then);
  void sift_on(const std::shared_ptr<Sifting>& sifting);
  void note_sifted(const std::shared_ptr<Sifting>& sifting, const schemas::Reading& reading);
  void finish_sifting_part(const std::shared_ptr<Sifting>& sifting);

  LogServices& services_;
  const SchemaRegistry registry_;
  const RegistryChanges changes_;

  using KnownOfTopics = std::map<std::string, KnownRef, std::less<>>;
  /// The second only keeps compiled schemas alive, for when the registry is asked for them again.
  KnownOfTopics known_, known_before_;
  std::uint64_t known_at_change_ = 0;
  std::size_t known_count_ = 0, known_bytes_ = 0;
  Timer forgetting_;
  std::map<std::pair<std::uint64_t, schemas::Wanted>, std::vector<Fetcher>> fetching_;

  std::int64_t turn_us_ = 0;
  std::size_t steps_of_turn_ = 0;
  Turns<JobInLine> line_;
  bool is_working_ = false;

  std::unordered_set<TopicId> asking_;
  std::map<std::string, std::deque<std::shared_ptr<Sifting>>> siftings_;
  std::optional<DeadLetterWriter> dead_letters_;
  std::optional<BudgetShare> known_memory_, moving_memory_;
};

}  // namespace braid

BRAID_MESSAGE(braid::CheckerWork)
