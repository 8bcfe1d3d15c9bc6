// Braid, Apache-2.0.
//
// Where requests under /ext/connect come in, once on each node: it checks files, finds a connector's shard, and gathers
// what all shards have. Ours are under /v1; the rest is Kafka Connect's (kafka_connect.hpp).
#pragma once

#include "connect/runtime/answers.hpp"
#include "connect/runtime/replacing.hpp"

namespace braid::connect {

class Front {
 public:
  Front(ext::Host& host, std::string extension);

  /// Asks /v1/connectors/NAME, and `rest` behind it, of that connector's shard.
  void ask(const std::string& name, std::string method, const std::string& rest, std::string body, Respond respond,
           std::map<std::string, std::string> query = {});
  /// `shape` makes the answer of all connectors, in the order of their names, on another thread.
  void list(std::function<Json(Json::Array)> shape, const Respond& respond);
  /// For what may take milliseconds.
  void compute(std::function<ext::Response()> work, Respond respond);

 private:
  void answer(const ext::Request& request, const Respond& respond);
  void answer_without_errors(const ext::Request& request, const Respond& respond);
  void answer_ours(const ext::Request& request, std::span<const std::string> path, const Respond& respond);
  void pass_on(const std::string& name, ext::Request request, Respond respond);
  void with_plans(const std::string& file, const Respond& respond,
                  std::function<void(const std::vector<PlanRef>&)> then);
  void apply(const std::vector<PlanRef>& plans, const Replacing& replacing, const Respond& respond);
  void report_starts(Json::Array results, const Respond& respond);
  void validate(const std::vector<PlanRef>& plans, const Respond& respond);
  void probe_all(const std::vector<PlanRef>& plans, const Respond& respond);

  ext::Host& host_;
  const std::string extension_;
  std::size_t probing_ = 0;
};

}  // namespace braid::connect
