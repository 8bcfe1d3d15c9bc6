// Braid, Apache-2.0.
#include "actors/rocketmq/admin/each_queue.hpp"

namespace braid::rocketmq {
namespace {

struct Walk : std::enable_shared_from_this<Walk> {
  static constexpr std::size_t kAtOnce = 16;

  Walk(Session& its_session, const Call& its_call) : session(its_session), call(its_call) {}

  void go_on() {
    while (!refusal && begun < count && begun - finished < kAtOnce)
      work(begun++, [self = shared_from_this()](std::optional<Refusal> failed) {
        // Work that is done at once must not make the stack deep.
        self->session.loop().post(self->session.guard([self, failed = std::move(failed)] {
          if (failed) self->refusal = failed;
          ++self->finished;
          self->go_on();
        }));
      });
    if (finished != begun) return;
    refusal ? session.refuse(call, *refusal) : finish();
    session.release();
  }

  Session& session;
  const Call call;
  std::size_t count = 0, begun = 0, finished = 0;
  std::function<void(std::size_t, QueueDone)> work;
  std::function<void()> finish;
  std::optional<Refusal> refusal;
};

}  // namespace

void for_each_queue(Session& session, const Call& call, std::size_t count,
                    std::function<void(std::size_t, QueueDone)> work, std::function<void()> finish) {
  const auto walk = std::make_shared<Walk>(session, call);
  walk->count = count;
  walk->work = std::move(work);
  walk->finish = std::move(finish);
  // A small request makes much work, so a connection has one of them at a time.
  session.hold();
  walk->go_on();
}

std::vector<OpenQueue> queues_of(const std::string& name, const kafka::OpenTopic& topic) {
  std::vector<OpenQueue> queues;
  queues.reserve(topic->partitions.size());
  for (std::int32_t id = 0; id < std::ssize(topic->partitions); ++id)
    queues.push_back({{name, id}, topic, *topic.partition(id)});
  return queues;
}

std::string offset_table(const std::vector<OpenQueue>& queues, const std::vector<Json>& values) {
  std::string text = R"({"offsetTable":{)";
  for (std::size_t i = 0; i < queues.size(); ++i)
    text.append(i == 0 ? "" : ",").append(to_json(queue_json(queues[i].name))).append(":").append(to_json(values[i]));
  return text + "}}";
}

}  // namespace braid::rocketmq
