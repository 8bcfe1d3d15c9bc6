// Braid, Apache-2.0.
#include "actors/extensions/messenger.hpp"

#include <memory>
#include <stdexcept>
#include <utility>

#include "actors/extensions/actors/catalog.hpp"
#include "actors/extensions/actors/shard_protocol.hpp"
#include "actors/extensions/instance.hpp"

namespace braid {

void ExtensionMessenger::ask(const ext::Addressed& question, std::int64_t deadline_ms, TakeReply done) {
  if (!question.type.empty() && !(instance_.code.actors && instance_.code.actors->types.contains(question.type)))
    throw std::logic_error("the actor type " + std::string(question.type) + " was not added");
  const auto open = std::make_shared<TakeReply>(std::move(done));
  const auto finish = [this, open](const ext::Status& status, std::string_view reply) {
    if (const TakeReply once = std::exchange(*open, nullptr)) instance_.run([&] { once(status, reply); });
  };
  const std::uint64_t timer = instance_.start_timer(deadline_ms, [finish] { finish(deadline_passed(), {}); });
  const auto take_reply = [this, finish, timer](const ext::Status& status, std::string_view reply) {
    instance_.cancel(timer);
    finish(status, reply);
  };
  if (question.type.empty()) return ask_broker_actor(instance_, question.name, question.payload, take_reply);
  ask_own_actor(question, take_reply);
}

void ExtensionMessenger::ask_own_actor(const ext::Addressed& question, const TakeReply& done) {
  const TopicRef topic = instance_.services.directory.find(state_topic_of(instance_.extension));
  if (!topic) return instance_.soon([done] { done(status_of_call(std::nullopt), {}); });
  ext::Request request;
  request.method = kCallMethod;
  write_letter(request.body, {Letter::Kind::message, question.type, question.key, question.name, question.payload});
  ask_actor_shard(instance_, shard_of_key(question.key, topic->partitions.size()), std::move(request),
                  [done](const std::optional<ext::Response>& response) {
                    done(status_of_call(response), response ? std::string_view(response->body) : std::string_view());
                  });
}

}  // namespace braid
