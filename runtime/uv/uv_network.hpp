// Braid, Apache-2.0.
//
// Listening, accepting and connecting on libuv, for one loop.
#pragma once

#include <uv.h>

#include <memory>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "runtime/holding_network.hpp"
#include "runtime/uv/listen_table.hpp"
#include "runtime/uv/resolver.hpp"

namespace braid {

class UvLoop;
class UvConnection;

class UvNetwork final : public HoldingNetwork {
 public:
  UvNetwork(UvLoop& loop, std::shared_ptr<ListenTable> listening);

  Result<std::unique_ptr<Listener>, std::string> listen(const std::string& bind, std::uint16_t port,
                                                        Accepted accepted) override;
  Result<std::unique_ptr<Listener>, std::string> listen_at_path(const std::string& path, unsigned mode,
                                                                Accepted accepted) override;
  Result<std::array<std::unique_ptr<Stream>, 2>, std::string> open_pair() override;
  void connect(const std::string& host, std::uint16_t port, std::int64_t timeout_ms, Connected connected) override;
  void read_until(std::int64_t ms) override;
  bool holds_back() const override;
  void when_read_on(std::function<void()> work) override { held_others_.push_back(std::move(work)); }

  /// Gives what `connection` has received to its handler: now, or in its time, unless it is forgotten by then.
  void offer(UvConnection& connection);
  /// Of this turn. Then what connections bring stays in their sockets, until `read_when_due` gets to it.
  bool has_had_its_share() const;
  void read_when_due(UvConnection& connection);
  bool has_put_off(UvConnection& connection) const { return put_off_.contains(&connection); }
  void begin_turn() { offered_us_ = 0; }
  bool holds_back_at(std::int64_t ms) const { return ms >= read_until_ms_; }
  void forget(UvConnection& connection) {
    held_.erase(&connection);
    put_off_.erase(&connection);
    late_writers_.erase(&connection);
  }
  /// `connection` has something to send at the turn's end, or has lost its peer.
  void flush_later(UvConnection& connection);
  /// The turn is overdue: `connection` sends when it has stood in line.
  void put_off_writing(UvConnection& connection);
  /// Closes every socket that is left; their owners hear nothing.
  void shut_down();

 private:
  enum class Due : std::uint8_t { read, offer };

  void flush();
  void offer_unless_held(UvConnection& connection);
  void put_off(UvConnection& connection, Due due);
  void take_turn(UvConnection& connection, Due due);

  UvLoop& loop_;
  std::shared_ptr<ListenTable> listening_;
  Resolver resolver_;
  std::vector<UvConnection*> to_flush_, flushing_;
  std::vector<UvConnection*> lost_;  ///< more than end in one turn
  std::int64_t read_until_ms_ = INT64_MAX;
  std::unordered_set<UvConnection*> held_;
  std::vector<std::function<void()>> held_others_;
  std::int64_t offered_us_ = 0;  ///< in this turn
  std::unordered_map<UvConnection*, Due> put_off_;
  std::unordered_set<UvConnection*> late_writers_;
};

/// "ip:port" of a socket's end; empty when the system does not tell.
Address socket_address(const sockaddr* address);

}  // namespace braid
