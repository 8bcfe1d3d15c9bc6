// Braid, Apache-2.0.
//
// How the instance of a shard reaches the coordinator of its transactions, which any node may lead. In a cluster it
// repeats a request while the coordinator moves, as a Kafka producer does.
#pragma once

#include <functional>

#include "actors/extensions/agent.hpp"

namespace braid {

/// The callbacks run in the agent's context.
class TransactionClient {
 public:
  explicit TransactionClient(ExtensionAgent& agent) : agent_(agent) {}

  void send(const InitTransactions& request, const std::function<void(const TransactionAnswer&)>& done);
  void send(const EndTransaction& request, const std::function<void(const TransactionAnswer&)>& done);
  void send(const AppendInTransaction& request, const std::function<void(const AppendedInTransaction&)>& done);

 private:
  template <class Request, class Reply>
  void send_until(std::int64_t until_ms, const Request& request, const std::function<void(const Reply&)>& done);
  std::int64_t deadline_ms() const;

  ExtensionAgent& agent_;
};

}  // namespace braid
