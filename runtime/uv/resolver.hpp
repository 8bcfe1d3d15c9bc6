// Braid, Apache-2.0.
//
// Names to addresses, for one loop. A look-up cannot be cancelled and may take a minute, so each has a thread that
// nobody waits for: in libuv's pool it would hold up those of other names, and the loop's end. While the name servers
// are silent or fail, a name leads where it led last (as in RFC 8767).
#pragma once

#include <sys/socket.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/loop.hpp"

namespace braid {

class Resolver {
 public:
  struct Answer {
    std::vector<sockaddr_storage> addresses{};  ///< without ports
    std::string problem = "no address";         ///< if there is none
    bool is_stale = false;
  };
  using Resolved = std::function<void(const Answer&)>;

  explicit Resolver(Loop& loop) : loop_(loop) {}
  ~Resolver() { shut_down(); }

  /// `resolved` is called on the loop, and not from within.
  void resolve(const std::string& name, Resolved resolved);
  /// Who still waits hears nothing.
  void shut_down();

 private:
  struct Name {
    std::vector<sockaddr_storage> last{};
    std::vector<Resolved> waiting{};
    bool is_looked_up = false;
    TimerId patience{};
  };
  /// What the threads have of this.
  struct Door {
    std::mutex mutex;
    bool is_open = true;
  };

  void look_up(const std::string& name);
  void take(const std::string& name, int error, Answer answer);
  void tell(Name& entry, const Answer& answer);

  Loop& loop_;
  const std::shared_ptr<Door> door_ = std::make_shared<Door>();
  std::map<std::string, Name> names_;
};

}  // namespace braid
