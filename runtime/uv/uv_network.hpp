// Braid, Apache-2.0.
//
// Listening, accepting and connecting on libuv, for one loop.
#pragma once

#include <uv.h>

#include <memory>
#include <string>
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

  /// Whether what `connection` has received must wait; then it is offered again in its time, unless it is forgotten.
  bool holds_back(UvConnection& connection);
  bool holds_back_at(std::int64_t ms) const { return ms >= read_until_ms_; }
  void forget(UvConnection& connection) { held_.erase(&connection); }
  /// `connection` has something to send at the turn's end, or has lost its peer.
  void flush_later(UvConnection& connection);
  /// Closes every socket that is left; their owners hear nothing.
  void shut_down();

 private:
  void flush();

  UvLoop& loop_;
  std::shared_ptr<ListenTable> listening_;
  Resolver resolver_;
  std::vector<UvConnection*> to_flush_, flushing_;
  std::vector<UvConnection*> lost_;  ///< more than end in one turn
  std::int64_t read_until_ms_ = INT64_MAX;
  std::unordered_set<UvConnection*> held_;
  std::vector<std::function<void()>> held_others_;
};

/// "ip:port" of a socket's end; empty when the system does not tell.
Address socket_address(const sockaddr* address);

}  // namespace braid
