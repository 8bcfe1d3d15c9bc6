// Braid, Apache-2.0.
//
// What the commands do with the client of clients/: quotas, one topic, no group, no transaction of its own.
#pragma once

#include "apps/braid/protocols/endpoint.hpp"
#include "apps/braid/protocols/record.hpp"
#include "clients/kafka_client.hpp"
#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/types.hpp"
#include "model/types.hpp"

namespace braid::cli {

class KafkaClient {
 public:
  static constexpr std::int64_t earliest = -2, latest = -1;
  using Offsets = std::map<std::int32_t, std::int64_t>;  ///< by partition

  explicit KafkaClient(const Endpoint& endpoint);

  struct Cluster {
    std::string id;
    std::map<std::int32_t, HostPort> advertised;  ///< by node
  };
  Cluster describe_cluster();

  /// Kafka's "user" and "client-id", each with a name; "*" is the default of its kind.
  using QuotaOwner = std::map<std::string, std::string>;
  std::map<QuotaOwner, std::map<std::string, double>> describe_quotas();
  /// Nothing takes a rate away.
  void alter_quota(const QuotaOwner& owner, const std::map<std::string, std::optional<double>>& rates);

  /// For all that follows. Returns how many partitions it has.
  std::int32_t open_topic(const std::string& topic, bool may_create);
  /// Returns when all are acknowledged. Those without a partition go where their key says.
  void produce(const Records& records, Compression compression = Compression::none);
  /// Of the first record from that time on, or the end; or at `earliest` or `latest`.
  Offsets offsets_at(std::int64_t timestamp_ms);
  /// What is committed from `next` on, which moves; waits so long for the first.
  void fetch(Offsets& next, std::int64_t wait_ms, const TakeRecord& take);

 private:
  std::map<std::int32_t, std::vector<std::int32_t>> partitions_by_leader() const;
  /// Of an answer about a partition. False: another node leads it now, and the leaders are to be found anew.
  bool is_led_there(kafka::ErrorCode error, const std::optional<kafka::Text>& message = {});
  void find_leaders_anew();
  void send(std::map<std::int32_t, Bytes> batches);

  clients::KafkaClient client_;
  std::int64_t patience_ms_;
  std::string topic_;
  std::int32_t partitions_ = 0;
  int moves_in_a_row_ = 0;
  std::size_t turn_ = 0;  ///< of records without a key
};

}  // namespace braid::cli
