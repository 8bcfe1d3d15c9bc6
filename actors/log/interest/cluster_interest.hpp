// Braid, Apache-2.0.
//
// One loop's end of the routing link. Its router announces subscriptions here, and its partitions find the snapshot.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string_view>

#include "actors/log/interest/routing_link.hpp"

namespace braid {
struct LogServices;
}

namespace braid::interest {

class ClusterInterest {
 public:
  enum class Mode : std::uint8_t {
    off,      ///< The node is alone, or is not the data node.
    filters,  ///< Each subscription is announced.
    /// The node has founded a cluster while it had subscriptions. Its routers cannot list their filters, so until its
    /// next start they announce first levels, in the name of the first shard.
    first_levels,
  };

  explicit ClusterInterest(LogServices& services) : services_(services) {}
  ClusterInterest(const ClusterInterest&) = delete;
  ClusterInterest& operator=(const ClusterInterest&) = delete;

  /// Before the loop turns.
  void open(std::shared_ptr<RoutingLink> link) { link_ = std::move(link); }
  /// The node serves the sessions of all shards. Their interest counts as whole when clients may come.
  void begin(Mode mode);
  Mode mode() const { return mode_; }

  /// The filter is valid, and has no prefix of a shared subscription.
  void announce(Owner owner, std::string_view filter, bool is_added);
  /// Runs `done` on this loop when every unfenced node knows of all that was announced here so far.
  void when_in_force(std::function<void()> done);

  /// Returns null unless the node holds a lease.
  const std::shared_ptr<const Snapshot>& leased_snapshot();
  std::uint64_t memory_bytes() const { return link_ ? link_->memory_bytes() : 0; }

 private:
  void flush_soon();
  void flush();
  void run_due();

  LogServices& services_;
  std::shared_ptr<RoutingLink> link_;
  Mode mode_ = Mode::off;
  std::uint64_t seed_ = 0;
  RoutingLink::Changes changes_;
  /// They stay on this loop, because they hold promises. The first `due_` are applied, and the last `unsent_` are new.
  std::deque<std::function<void()>> waiting_;
  std::size_t due_ = 0, unsent_ = 0;
  bool is_flush_due_ = false;
  std::shared_ptr<const Snapshot> snapshot_;
  std::uint64_t snapshot_version_ = 0;
};

}  // namespace braid::interest
