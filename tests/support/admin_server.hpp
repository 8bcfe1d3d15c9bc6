// Braid, Apache-2.0.
//
// The real admin port on a loop of its own, in front of a broker that is a map. For tests of the port and of the
// command line.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "actors/admin/http_session.hpp"
#include "actors/core/listener.hpp"
#include "actors/door/door.hpp"
#include "runtime/node_runtime.hpp"
#include "support/fake_admin.hpp"

namespace braid::test {

class AdminServer {
 public:
  /// `change` may set the port's times.
  explicit AdminServer(const std::function<void(AdminPort&)>& change = {}) {
    if (change) change(port_);
    runtime_.start();
    runtime_.run_on(0, [this] {
      Loop& loop = runtime_.loop(0);
      auto listener = loop.network().listen("127.0.0.1", 0, [this](std::unique_ptr<Stream> stream) {
        Caller caller(door_, "http", *stream, {});
        spawn_http_session(port_, std::move(caller), std::move(stream));
      });
      listener_ = std::move(*listener);
      number_ = listener_->address().port;
    });
  }
  ~AdminServer() {
    runtime_.run_on(0, [this] { listener_.reset(); });
    runtime_.stop();
  }

  std::uint16_t port() const { return number_; }
  /// Asks all sessions to end.
  void drain() {
    runtime_.run_on(0, [this] { services_.sessions.drain([] {}); });
  }

  FakeAdmin api;

 private:
  MemoryBudget budget_{1 << 30};
  Settings settings_;
  AdminPort port_{api};
  NodeRuntime runtime_{{.loops = 1, .seed = 1}};
  LoopServices services_{runtime_.loop(0), 1, settings_, budget_};
  Gatehouse house_{settings_};
  Door door_{services_, house_, std::make_shared<security::Accounts>()};
  std::unique_ptr<Listener> listener_;
  std::uint16_t number_ = 0;
};

}  // namespace braid::test
