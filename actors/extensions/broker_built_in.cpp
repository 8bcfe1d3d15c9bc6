// Braid, Apache-2.0.
//
// The calls that only built-in extensions have (<braid/built_in.hpp>).
#include "actors/access/extension_calls.hpp"
#include "actors/extensions/applied_generations.hpp"
#include "actors/extensions/broker_verbs.hpp"

namespace braid {
namespace {

constexpr std::int64_t kAwaitOthersMs = 10'000;

}  // namespace

void BrokerVerbs::await(const std::function<bool()>& condition, const char* failure, std::int64_t deadline_ms,
                        const ext::Done& done) {
  if (condition()) return it_.finish(done, {});
  if (it_.loop().now_ms() >= deadline_ms) return it_.finish(done, {ext::Status::Code::unavailable, failure});
  it_.wait_until(
      condition, [=, this] { await(condition, failure, deadline_ms, done); }, deadline_ms - it_.loop().now_ms());
}

void BrokerVerbs::find_expiring(const std::string& topic, std::int32_t partition, std::int64_t first, std::int64_t end,
                                std::function<void(std::int64_t)> done) {
  const TopicRef found = it_.services.directory.find(topic);
  const bool deletes = found && found->settings.deletes_old();
  // A partition that has been trimmed is taken to be at its size limit.
  const std::int64_t by_size =
      deletes && found->settings.retention_bytes >= 0 && first > 0 ? first + (end - first) / 5 : 0;
  const std::int64_t retention_ms = deletes ? found->settings.retention_ms : -1, now_ms = it_.loop().wall_clock().value;
  if (retention_ms < 0 || retention_ms / 5 * 4 >= now_ms)
    return it_.soon([=, this] { it_.run([&] { done(by_size); }); });
  find_offset(topic, partition, now_ms - retention_ms / 5 * 4,
              [=](const ext::Status& status, std::int64_t by_time) { done(std::max(by_size, status ? by_time : 0)); });
}

bool BrokerVerbs::has_started_shards() {
  const TopicRef topic = it_.services.directory.find(state_topic_of(it_.extension));
  for (std::size_t i = 0; topic && i < topic->partitions.size(); ++i)
    if (it_.services.is_leader_of(topic->partitions[i].shard) && !it_.extension.find_responder(0, i)) return false;
  return topic != nullptr;
}

void BrokerVerbs::create_shards(ext::Done done) {
  it_.when_ready([this, done = std::move(done)] {
    if (!std::exchange(it_.creates_state_topic_, true)) it_.create_state_topic();
    await([this] { return has_started_shards(); }, "the log for its definitions is not available yet; try again",
          it_.loop().now_ms() + kAwaitOthersMs, done);
  });
}

void BrokerVerbs::ask_other_nodes(std::string method, std::string path,
                                  std::function<void(std::vector<ext::Response>)> done) {
  it_.soon([this, request = calls::AskExtensionNode{it_.extension.name, std::move(method), std::move(path)},
            done = std::move(done)] {
    ask_extension_on_other_nodes(it_, it_.services, request, [this, done](std::vector<ext::Response> answers) {
      it_.run([&] { done(std::move(answers)); });
    });
  });
}

bool BrokerVerbs::is_clustered() const {
  return it_.services.is_replicated();
}

void BrokerVerbs::note_applied(std::int64_t generation) {
  std::atomic<std::int64_t>& applied = it_.extension.applied_generation;
  for (std::int64_t before = applied; before < generation && !applied.compare_exchange_weak(before, generation);) {
  }
}

void BrokerVerbs::await_applied(std::int64_t generation, ext::Done done) {
  await_applied_generation(
      it_, it_.services, it_.extension.name, generation, it_.loop().now_ms() + kAwaitOthersMs,
      [this, done = std::move(done)](bool is_applied) {
        it_.finish(done, is_applied ? ext::Status()
                                    : ext::Status{ext::Status::Code::unknown,
                                                  "the change is stored, but another node has not applied it yet"});
      });
}

}  // namespace braid
