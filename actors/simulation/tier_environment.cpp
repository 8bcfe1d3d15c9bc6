// Braid, Apache-2.0.
#include "actors/simulation/tier_environment.hpp"

#include <cassert>
#include <list>

#include "actors/simulation/stepped_thread.hpp"

namespace braid::simulation {
namespace {

using objects::StoreError;
using objects::StoreResult;

constexpr std::int64_t kMostSlowDelayMs = 2000;

}  // namespace

struct TierEnvironment::Job {
  std::function<void()> work, finished;
  std::optional<SteppedThread> thread;
};

class TierEnvironment::Pool final : public tier::ThreadPool {
 public:
  Pool(TierEnvironment& environment, std::size_t most_threads) : environment_(environment), most_(most_threads) {}
  /// The archive is stopping, so each job that has begun stops waiting.
  ~Pool() override {
    queue_.clear();
    for (const std::shared_ptr<Job>& job : jobs_) {
      job->finished = [] {};
      while (job->thread && !job->thread->has_finished()) environment_.resume(job);
    }
  }

  void run(std::function<void()> work) override {
    queue_.push_back(std::move(work));
    start_next();
  }

 private:
  void start_next() {
    if (queue_.empty() || jobs_.size() >= most_) return;
    const auto job = jobs_.insert(jobs_.end(), std::make_shared<Job>());
    (*job)->work = std::move(queue_.front());
    queue_.pop_front();
    (*job)->finished = [this, job] {
      jobs_.erase(job);
      start_next();
    };
    environment_.wake(*job);
  }

  TierEnvironment& environment_;
  const std::size_t most_;
  std::deque<std::function<void()>> queue_;
  std::list<std::shared_ptr<Job>> jobs_;
};

/// A request takes effect when it arrives, even if its sender has given up or has crashed by then.
class TierEnvironment::Store final : public objects::Store {
 public:
  Store(TierEnvironment& environment, objects::Patience patience)
      : environment_(environment), stage_(environment.stage_), patience_(patience) {}

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    std::string content;
    for (const Bytes& part : parts) content += part.view();
    return request<Outcome<StoreError>>("put", [key, content](Stage& stage) {
      if (stage.objects.try_emplace(key, content).first->second != content)
        stage.checker.violate("conflict", "the object " + key + " is given a second content");
      return Outcome<StoreError>(ok);
    });
  }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    return request<StoreResult<Bytes>>("get", [=](Stage& stage) -> StoreResult<Bytes> {
      const auto found = stage.objects.find(key);
      if (found == stage.objects.end() || found->second.size() < position + length)
        return Unexpected{StoreError{"it has no such object", true}};
      return Bytes::copy(std::string_view(found->second).substr(position, length));
    });
  }

  Outcome<StoreError> remove(const std::string& key) override {
    return request<Outcome<StoreError>>("delete", [key](Stage& stage) {
      stage.objects.erase(key);
      return Outcome<StoreError>(ok);
    });
  }

  using Listing = StoreResult<std::vector<objects::ListedObject>>;
  Listing list(const std::string& folder) override {
    return request<Listing>("list", [folder](Stage& stage) {
      std::vector<objects::ListedObject> listed;
      for (const auto& [key, content] : stage.objects)
        if (key.starts_with(folder)) listed.push_back({key, content.size()});
      return Listing(std::move(listed));
    });
  }

 private:
  template <class Answer>
  Answer request(const char* kind, std::function<Answer(Stage&)> serve) {
    const StoreFaults& faults = environment_.faults;
    const bool hangs = faults.hanging > 0, fails = hangs || (faults.failing > 0 && stage_.below(3) != 0);
    const std::int64_t most_ms = faults.slow > 0 ? kMostSlowDelayMs : stage_.scenario.store_delay_ms;
    const std::int64_t answer_ms =
        hangs ? patience_.timeout_ms : std::min(stage_.below(most_ms + 1), patience_.timeout_ms);
    const auto answer = std::make_shared<std::optional<Answer>>();
    // Half of the requests that fail arrive all the same, perhaps after the error.
    if (!fails || stage_.below(2) == 0)
      stage_.after(stage_.below(fails ? answer_ms + patience_.timeout_ms : answer_ms), [=, &stage = stage_] {
        ++stage.store_requests[kind];
        *answer = serve(stage);
      });
    const auto begin = [&](std::function<void()> done) { stage_.after(answer_ms + 1, std::move(done)); };
    if (environment_.wait_for(begin, *patience_.stopping) && !fails && *answer) return std::move(**answer);
    ++stage_.store_requests["failed"];
    return Unexpected{StoreError{hangs ? "it does not answer" : "it answers with an error"}};
  }

  TierEnvironment& environment_;
  Stage& stage_;
  const objects::Patience patience_;
};

std::unique_ptr<tier::ThreadPool> TierEnvironment::make_pool(std::size_t most_threads) {
  return std::make_unique<Pool>(*this, most_threads);
}

std::unique_ptr<objects::Store> TierEnvironment::open_store(const StoreSetting&, objects::Patience patience) {
  return std::make_unique<Store>(*this, patience);
}

bool TierEnvironment::wait_for(const Begin& begin, const std::atomic<bool>& stopping) {
  assert(running_ && "only a thread of a pool waits");
  SteppedThread& thread = *running_->thread;
  const auto is_done = std::make_shared<bool>(false);
  begin([this, is_done, job = std::weak_ptr(running_)] {
    *is_done = true;
    wake(job);
  });
  while (!*is_done && !stopping) thread.suspend();
  return *is_done;
}

void TierEnvironment::wake(const std::weak_ptr<Job>& job) {
  if (job.expired()) return;
  node_.loop().post([this, job] {
    stage_.between_turns([this, job] {
      if (const auto alive = job.lock()) resume(alive);
    });
  });
}

void TierEnvironment::resume(const std::shared_ptr<Job>& job) {
  if (!job->thread) job->thread.emplace(std::move(job->work));
  running_ = job;
  job->thread->resume();
  running_.reset();
  if (job->thread->has_finished()) job->finished();
}

}  // namespace braid::simulation
