// Braid, Apache-2.0.
//
// A network line for the edge demo: it relays connections on loopback to one port, and can be cut.
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include "config/address.hpp"

namespace braid::cli {

class DemoLine {
 public:
  /// `target` is a numeric address.
  explicit DemoLine(HostPort target);
  ~DemoLine();
  DemoLine(const DemoLine&) = delete;
  DemoLine& operator=(const DemoLine&) = delete;

  /// Its port on 127.0.0.1.
  std::uint16_t port() const { return port_; }
  /// A cut ends the present connection, and each new one at once.
  void set_cut(bool is_cut) { is_cut_ = is_cut; }

 private:
  void serve(const std::stop_token& stop) const;
  void relay(int client, const std::stop_token& stop) const;

  const HostPort target_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::atomic<bool> is_cut_ = false;
  std::jthread thread_;
};

}  // namespace braid::cli
