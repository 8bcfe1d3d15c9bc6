// Braid, Apache-2.0.
//
// Who may connect: limits on connections of the node and of one address. Asked once per connection, from any loop. Even
// an idle connection takes some memory; all of them may have a quarter of what there is.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>

#include "runtime/memory_budget.hpp"

namespace braid {

class ConnectionGate {
 public:
  static constexpr std::uint64_t connection_bytes = 4096;

  /// A limit of 0 per address is none.
  ConnectionGate(MemoryBudget& budget, std::uint32_t limit, std::uint32_t limit_per_address)
      : limit_(std::min<std::uint64_t>(limit, budget.limit_bytes() / 4 / connection_bytes)),
        limit_per_address_(limit_per_address),
        memory_(budget, true) {}

  enum class Verdict : std::uint8_t { admitted, node_full, address_full };
  Verdict admit(const std::string& ip) {
    const std::lock_guard lock(mutex_);
    if (connections_ >= limit_) return Verdict::node_full;
    if (limit_per_address_ != 0) {
      auto& count = by_address_[ip];
      if (count >= limit_per_address_) return Verdict::address_full;
      ++count;
    }
    memory_.set(++connections_ * connection_bytes);
    return Verdict::admitted;
  }
  /// Once for every connection that was admitted.
  void release(const std::string& ip) {
    const std::lock_guard lock(mutex_);
    memory_.set(--connections_ * connection_bytes);
    if (auto at = by_address_.find(ip); at != by_address_.end() && --at->second == 0) by_address_.erase(at);
  }
  std::uint64_t limit() const { return limit_; }
  std::uint64_t connections() const {
    const std::lock_guard lock(mutex_);
    return connections_;
  }

 private:
  mutable std::mutex mutex_;
  const std::uint64_t limit_;
  const std::uint32_t limit_per_address_;
  std::uint64_t connections_ = 0;
  BudgetShare memory_;
  std::unordered_map<std::string, std::uint32_t> by_address_;
};

/// A place behind the gate, given back when it is destroyed. Every session holds one as long as its connection lives.
class Admission {
 public:
  Admission() = default;
  Admission(ConnectionGate& gate, std::string ip) : gate_(&gate), ip_(std::move(ip)) {}
  Admission(Admission&& other) noexcept { *this = std::move(other); }
  Admission& operator=(Admission&& other) noexcept {
    std::swap(gate_, other.gate_);
    std::swap(ip_, other.ip_);
    std::swap(of_listener_, other.of_listener_);
    return *this;
  }
  ~Admission() {
    if (gate_) gate_->release(ip_);
    if (of_listener_) --*of_listener_;
  }

  /// Counts it among the connections of its listener too, unless that has `most` already.
  bool count_among(std::atomic<std::uint32_t>& connections, std::uint32_t most) {
    of_listener_ = &connections;
    return ++connections <= most;
  }

 private:
  ConnectionGate* gate_ = nullptr;
  std::string ip_;
  std::atomic<std::uint32_t>* of_listener_ = nullptr;
};

}  // namespace braid
