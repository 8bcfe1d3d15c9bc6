// Braid, Apache-2.0.
//
// What is behind ext::Broker: the verbs that an instance has from version 2 of the interface on.
#pragma once

#include <braid/built_in.hpp>

#include "actors/extensions/instance.hpp"
#include "actors/extensions/messenger.hpp"
#include "actors/extensions/policies.hpp"

namespace braid {

class OwnThread;

class BrokerVerbs final : public ext::BuiltInBroker {
 public:
  explicit BrokerVerbs(ExtensionInstance& instance) : it_(instance), memory_(instance.services.budget, true) {}
  virtual ~BrokerVerbs() = default;
  /// Returns the actor behind a host, for the broker's own extensions that work with its internals.
  static ExtensionInstance& instance_of(ext::Host& host) { return static_cast<BrokerVerbs&>(host.broker()).it_; }

  /// With its instance, on the loop.
  void end();

  std::shared_ptr<ext::Thread> start_thread() override;
  std::uint64_t fetch(std::string topic, std::int32_t partition, std::int64_t from, std::size_t most_bytes,
                      std::function<void(std::shared_ptr<const ext::Fetched>)> done) override;
  void find_offset(std::string topic, std::int32_t partition, std::int64_t time_ms,
                   std::function<void(const ext::Status&, std::int64_t)> done) override;
  void list_topics(std::function<bool(std::string_view)> keep,
                   std::function<void(std::vector<ext::TopicInfo>)> done) override;
  std::optional<ext::TopicInfo> find_topic(std::string_view name) override;
  void on_topics_changed(std::function<void()> changed) override;
  std::string topic_storing(std::string_view name) override;
  std::vector<std::string> topics_storing(std::string_view filter) override;
  using Watcher = std::function<void(std::span<const ext::Record>, bool)>;
  void watch_state(std::size_t shard, Watcher each) override;
  void ask(std::string extension, std::size_t shard, ext::Request request,
           std::function<void(ext::Response)> done) override;
  std::size_t shards() override;
  std::shared_ptr<ext::Metric> counter(std::string_view what, std::string_view about, const Labels& labels) override;
  std::shared_ptr<ext::Metric> gauge(std::string_view what, std::string_view about, const Labels& labels) override;
  void count_memory(std::int64_t more_bytes) override;
  std::uint64_t memory_budget_bytes() const override { return it_.services.budget.limit_bytes(); }
  ext::Decoded decode(const ext::Encoded& encoded, std::function<void(const ext::Decoded&)> later) override;
  Messenger& messenger() override { return messenger_; }
  Policies& policies() override { return policies_; }

  ext::TypedDecoded decode_typed(const ext::Encoded& encoded, Part part,
                                 std::function<void(const ext::TypedDecoded&)> later) override;
  void find_expiring(const std::string& topic, std::int32_t partition, std::int64_t first, std::int64_t end,
                     std::function<void(std::int64_t)> done) override;
  void create_shards(ext::Done done) override;
  void note_applied(std::int64_t generation) override;
  void await_applied(std::int64_t generation, ext::Done done) override;
  void ask_other_nodes(std::string method, std::string path,
                       std::function<void(std::vector<ext::Response>)> done) override;
  bool is_clustered() const override;
  ext::Lease report_problem(std::string sentence) override { return it_.extension.add_problem(std::move(sentence)); }

 private:
  /// Checks the condition regularly, and fails with `failure` if it is still false at the deadline.
  void await(const std::function<bool()>& condition, const char* failure, std::int64_t deadline_ms,
             const ext::Done& done);
  /// Whether the log of the shards exists, and those that this node leads answer requests.
  bool has_started_shards();
  void read_state(std::int32_t shard, Offset from, bool is_current, const Watcher& each);
  std::shared_ptr<ext::Metric> figure(Extension::LabelledFigure wanted);

  ExtensionInstance& it_;
  ExtensionMessenger messenger_{it_};
  ExtensionPolicies policies_{it_};
  BudgetShare memory_;
  std::vector<std::weak_ptr<OwnThread>> threads_;
  bool has_ended_ = false;
};

}  // namespace braid
