// Braid, Apache-2.0.
//
// Many connections between one loop of an entrance and one of the data node. Bundles come in their order or not at all,
// and none is sent again: a gap ends the trunk, and its connections as a reset would. Those that have something to send
// take turns, so a flood delays nobody by more than what is on its way.
#pragma once

#include <unordered_map>

#include "actors/relay/strand.hpp"

namespace braid::relay {

class Trunk : public std::enable_shared_from_this<Trunk> {
 public:
  using Send = std::function<void(cluster::Bundle)>;
  using Accept = std::function<void(const std::string& listener, std::unique_ptr<Stream>)>;

  /// `blank` has what all bundles of this end have in common. `accept` is for the end that is no entrance.
  Trunk(Loop& loop, cluster::Bundle blank, Send send, Accept accept = {})
      : loop_(loop), blank_(std::move(blank)), send_(std::move(send)), accept_(std::move(accept)) {}

  /// At the entrance, unless it is over.
  std::unique_ptr<Stream> open(cluster::Origin origin);
  void hear(const cluster::Bundle& bundle);
  /// Several times a second: signs of life, and the end when none comes.
  void tick();
  /// At the entrance, which opens no more: the sessions are asked to end. Soon a tick ends those that have not.
  void wind_up();
  void end();

  /// What connections that were closed have yet to send, as of the last tick. No client is there to count it for.
  std::size_t lingering_bytes() const { return lingering_bytes_; }
  /// Aborts those of them that have as much as the mean, or more.
  void shed();

  bool is_over() const { return is_over_; }
  bool winds_up() const { return ends_at_ms_.has_value(); }
  bool is_empty() const { return strands_.empty(); }

 private:
  Strand& add(std::uint64_t id, cluster::Origin origin);
  void count_lingering();
  void schedule();
  void send_due();
  void send(cluster::Bundle bundle);

  Loop& loop_;
  const cluster::Bundle blank_;
  const Send send_;
  const Accept accept_;
  std::unordered_map<std::uint64_t, std::shared_ptr<Strand>> strands_;
  Fifo<std::uint64_t> awake_;
  std::vector<std::uint64_t> lingering_;
  std::size_t lingering_bytes_ = 0;
  std::uint64_t opened_ = 0;
  std::uint64_t sent_ = 0, confirmed_ = 0, heard_ = 0, heard_told_ = 0;  ///< bundles
  std::int64_t sent_at_ms_ = loop_.now_ms(), heard_at_ms_ = loop_.now_ms();
  std::optional<std::int64_t> ends_at_ms_;
  bool is_scheduled_ = false, is_over_ = false;
};

}  // namespace braid::relay
