// Braid, Apache-2.0.
//
// A connection's sends. The plain ones of one read are gathered into one batch for each queue. Any other needs
// preparation, during which no further request begins, so that a queue gets a connection's messages in their order.
#pragma once

#include <map>

#include "actors/rocketmq/outgoing.hpp"
#include "model/batch_builder.hpp"

namespace braid::rocketmq {

class Sends {
 public:
  explicit Sends(Session& session) : session_(session) {}

  void take(const Call& call, const Command& request);
  /// Stores a message in the group's retry topic, or in its dead-letter topic, and creates that if it is missing.
  void store_for_group(const OpenGroup& group, bool is_dead, Outgoing outgoing);
  /// Appends what has been gathered.
  void flush();

 private:
  struct Gathered {
    OpenQueue queue;
    BatchBuilder batch;
    std::vector<Receipt> receipts = {};
  };
  using Opener = std::function<Result<kafka::OpenTopic, Refusal>()>;
  using Creator = std::function<void(const std::function<void(const std::string& error)>&)>;

  /// Creates the topic if it is missing and there is a creator.
  void store_in(const std::string& topic, std::int64_t queue, Outgoing outgoing, const Opener& open,
                const Creator& create);
  void store(const OpenQueue& queue, Outgoing outgoing);
  std::optional<Refusal> check_space(const OpenQueue& queue);
  bool is_plain(const OpenQueue& queue, const Outgoing& outgoing) const;
  void gather(const OpenQueue& queue, Outgoing outgoing);

  Session& session_;
  std::map<std::uint64_t, Gathered> gathered_;  ///< By the partition's id.
};

}  // namespace braid::rocketmq
