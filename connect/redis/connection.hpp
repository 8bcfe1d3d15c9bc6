// Braid, Apache-2.0.
//
// Commands for Redis, sent together and answered in their order. hiredis reads the answers; the connection is ours,
// since the hiredis of Debian 12 has no TLS.
#pragma once

#include "clients/socket.hpp"
#include "connect/driver/driver.hpp"

struct redisReader;

namespace braid::connect::redis {

using Command = std::vector<std::string>;

struct Reply {
  bool is_error = false, is_null = false;
  std::string text = {};
  std::vector<Reply> parts = {};
};

class Connection {
 public:
  /// Logs in, and chooses the database.
  explicit Connection(const Task& task);

  /// It leaves when an answer is waited for.
  void send(const Command& command);
  /// An error is Unavailable, unless it is among the parts.
  Reply next_reply();
  Reply call(const Command& command) { return send(command), next_reply(); }

 private:
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
  clients::Socket socket_;
};

}  // namespace braid::connect::redis
