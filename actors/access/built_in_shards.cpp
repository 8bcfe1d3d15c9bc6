// Braid, Apache-2.0.
#include "actors/access/built_in_shards.hpp"

#include "actors/access/extension_calls.hpp"
#include "actors/hooks/hooks.hpp"
#include "runtime/pinned.hpp"

namespace braid {
namespace {

using StateAnswer = std::function<void(ext::Response)>;

ext::Response state_unavailable() {
  return {503, "the node that has this state is not available now; try again"};
}

/// A request to a shard that may not exist or run yet.
class WaitingRequest final : public Pinned<WakeTarget::base> {
 public:
  WaitingRequest(caf::actor_config& config, Loop& loop, LogServices& services, const Extension& extension,
                 std::uint32_t selector, ext::Request request, StateAnswer answer)
      : Pinned(config, loop),
        services_(services),
        extension_(extension),
        selector_(selector),
        request_(std::move(request)),
        done_(std::move(answer)),
        until_ms_(loop.now_ms() + kPatienceMs) {}
  const char* name() const override { return "built-in-request"; }

 protected:
  behavior_type make_behavior() override {
    count_built_in_shards(services_, extension_) == 0 ? create_shards() : send_request();
    return {[](const Wake&) {}};
  }

  void on_exit() override {
    done_ = nullptr;
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kPatienceMs = 10'000, kRetryMs = 20;

  void create_shards() {
    CreateTopics request;
    NewTopic& topic = request.topics.emplace_back();
    topic.name = state_topic_of(extension_);
    topic.partitions = static_cast<std::int32_t>(extension_.code().shards);
    topic.internal = true;
    topic.config = {{"cleanup.policy", "compact"}, {"durability", "sync"}};
    ask(
        this, services_.catalog, std::move(request), [this](const TopicsApplied&) { send_request(); },
        [this](const caf::error&) { finish(state_unavailable()); });
  }

  void send_request() {
    const std::size_t shards = count_built_in_shards(services_, extension_);
    if (shards == 0) return retry();
    const auto take =
        guard([this](std::optional<ext::Response> response) { response ? finish(std::move(*response)) : retry(); });
    ask_extension_shard(services_, extension_, selector_ % shards, request_,
                        [&home = loop(), take](std::optional<ext::Response> response) {
                          home.post([then = take, response = std::move(response)]() mutable { then(response); });
                        });
  }

  void retry() {
    if (loop().now_ms() >= until_ms_) return finish(state_unavailable());
    pause_ = after(kRetryMs, [this, alive = WakeTarget(this)] { send_request(); });
  }

  void finish(ext::Response response) {
    loop().post([done = std::move(done_), response = std::move(response)] { done(response); });
    quit();
  }

  LogServices& services_;
  const Extension& extension_;
  const std::uint32_t selector_;
  const ext::Request request_;
  StateAnswer done_;
  const std::int64_t until_ms_;
  Timer pause_;
};

}  // namespace

Extension* find_built_in(LoopServices& services, std::string_view name) {
  for (const auto& each : Hooks::of(services).extensions())
    if (each->name == name && each->is_built_in && !each->is_disabled) return each.get();
  return nullptr;
}

std::size_t count_built_in_shards(LogServices& services, const Extension& extension) {
  const TopicRef topic = services.directory.find(state_topic_of(extension));
  return topic ? topic->partitions.size() : 0;
}

void ask_built_in_shard(LogServices& services, const Extension& extension, std::uint32_t selector, ext::Request request,
                        StateAnswer done) {
  const std::size_t shards = count_built_in_shards(services, extension);
  if (shards == 0 || !extension.find_responder(0, selector % shards))
    return void(
        spawn_on<WaitingRequest>(services.loop, services, extension, selector, std::move(request), std::move(done)));
  ask_extension_shard(
      services, extension, selector % shards, std::move(request),
      [&home = services.loop, done = std::move(done)](std::optional<ext::Response> response) {
        home.post([done, response = std::move(response)] { done(response.value_or(state_unavailable())); });
      });
}

}  // namespace braid
