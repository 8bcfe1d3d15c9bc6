// Braid, Apache-2.0.
//
// This cluster, as a mirror's thread sees it. Each call hands its work to the event loop of the mirror's shard,
// waits, and throws Failure. Only the constructor and `close` are for that loop.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/federation/job.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/mirrors/batches.hpp"
#include "actors/mirrors/json_api.hpp"

namespace braid::mirrors {

class LocalCluster final : public JsonApi, public std::enable_shared_from_this<LocalCluster> {
 public:
  /// What the host refers to must outlive the call of `close`.
  explicit LocalCluster(const federation::JobHost& host) : host_(host) {}

  /// Nothing begins on the loop afterwards, and every call fails.
  void close();
  const std::atomic<bool>& is_closed() const { return is_closed_; }
  void pause(std::int64_t ms);
  /// Runs the work on the loop, and does not wait for it.
  void post(std::function<void()> work);

  Answer exchange(const LocalAdminRequest& request) override;
  /// Commits a key of the shard's state.
  void store(const std::string& key, const Json& value);

  LogDescription describe(const std::string& topic, std::int32_t partition);
  /// Returns the batch that has the offset, and more up to that size, or nothing if the offset is deleted.
  Bytes read_batches(const std::string& topic, std::int32_t partition, std::int64_t offset,
                     std::uint32_t max_bytes = 1);
  void delete_before(const std::string& topic, std::int32_t partition, std::int64_t offset);
  std::vector<ProducerDescription> open_transactions(const std::string& topic, std::int32_t partition);
  void abort(const std::string& topic, std::int32_t partition, const ProducerDescription& producer);
  /// Returns whether the partition's leader treats it as a mirror by now.
  bool is_mirror(const std::string& topic, std::int32_t partition);

  struct Append {
    std::string topic;
    std::int32_t partition = 0;
    Run run;
  };
  /// Returns an error or an empty text for each. The runs of one partition must be in order.
  std::vector<std::string> append(std::vector<Append> appends);

  GroupOffsets read_group(const std::string& group);
  /// These two return false if the group has members here.
  bool commit_group(const std::string& group, const GroupOffsets& offsets);
  bool delete_offsets(const std::string& group, const GroupOffsets& offsets);

 private:
  template <class T>
  T wait_for(std::function<void(std::function<void(T)>)> work);
  template <class Reply, class Request>
  Reply ask_group(const std::string& group, std::function<Request()> make_request, Reply failed);
  template <class Request>
  void request(const std::string& topic, std::int32_t partition, Request question, const PartitionDone<Request>& done);
  template <class Request>
  PartitionReply<Request> ask_partition(const std::string& topic, std::int32_t partition, Request question,
                                        Errc tolerated = Errc::none);

  const federation::JobHost host_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::atomic<bool> is_closed_ = false;
};

}  // namespace braid::mirrors
