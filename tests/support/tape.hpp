// Braid, Apache-2.0.
#pragma once

#include "runtime/stream.hpp"

namespace braid::test {

/// A stream that keeps what is written.
struct Tape final : Stream {
  explicit Tape(std::string& its_bytes) : bytes(its_bytes) {}
  void write(Bytes more) override { bytes += more.view(); }
  void write(std::vector<Bytes> chunks) override {
    for (const Bytes& each : chunks) write(each);
  }
  void start(StreamHandler&) override {}
  std::size_t unsent_bytes() const override { return 0; }
  void set_marks(std::size_t, std::size_t) override {}
  void limit_backlog(MemoryBudget&, std::int64_t) override {}
  void pause_reading() override {}
  void resume_reading() override {}
  void close(std::int64_t) override {}
  void close_and_forget(std::int64_t) override {}
  void abort() override {}
  const Address& peer() const override { return address; }
  const Address& local_address() const override { return address; }
  std::string& bytes;
  Address address;
};

}  // namespace braid::test
