// Braid, Apache-2.0.
//
// What the system knows of the machine that the process runs on. All of it blocks: for a start, not for a loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "model/result.hpp"

namespace braid {

/// Tests have machines of their own.
class ThisMachine {
 public:
  virtual ~ThisMachine() = default;
  virtual std::string host_name() const;
  /// The IP addresses of a name or an address; none if it is not known.
  virtual std::vector<std::string> resolve(const std::string& host) const;
  /// The IP address that `ip` would see a connection come from; empty if no route leads there.
  virtual std::string address_towards(const std::string& ip) const;
};

/// No other process gets it for as long as the result lives. The error is a sentence.
Result<std::shared_ptr<void>, std::string> lock_directory(const std::string& path);

}  // namespace braid
