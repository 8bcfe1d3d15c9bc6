// Braid, Apache-2.0.
//
// A sink whose batch becomes requests, each of which the target may take in part. It cuts them to the target's limits,
// finds by halving what a refused one was refused for, and sends again what was put off.
#pragma once

#include "connect/driver/refusal_run.hpp"
#include "connect/http/client.hpp"

namespace braid::connect::http {

/// An item as it stands in a request.
struct Piece {
  std::string text;
  std::string key = {};                 ///< those with the same one keep their order
  std::vector<std::string> route = {};  ///< a request has those with the same one
  std::size_t index = 0;                ///< in the batch
};
using Pieces = std::span<const Piece* const>;

/// What a request has not done. Numbers are places in it.
struct Leftover {
  std::vector<Rejection> rejected = {};
  std::vector<std::size_t> put_off = {};
  std::string why = {};
  std::int64_t for_ms = 0;  ///< if the target says how long

  void put_off_from(std::size_t first, std::size_t count, std::string reason);
};
/// All of them, for as long as the answer says.
Leftover put_off_by(const HttpAnswer& answer, std::size_t count);
std::string joined(Pieces pieces, std::string_view between);

class BulkSink : public Sink {
 public:
  std::vector<Rejection> write(std::span<const Item> items) final;

 protected:
  struct Limits {
    std::size_t count = SIZE_MAX, bytes = SIZE_MAX;
    bool has_keys_once = false;
  };
  BulkSink(const Task& task, Limits limits) : task_(task), limits_(limits) {}

  /// Called before the pieces of each batch are made.
  virtual void begin_batch() {}
  /// Throws Refused.
  virtual Piece piece_of(const ItemView& item) = 0;
  /// Throws Refused when it was refused for what is in it, else Unavailable.
  virtual Leftover send_request(Pieces pieces) = 0;

  const Task& task_;
  std::span<const Item> items_;  ///< The batch at hand.
  Tombstones tombstones_ = Tombstones::refused;

 private:
  bool fits(Pieces request, std::size_t bytes, const Piece& next) const;
  void deliver(std::vector<const Piece*> request);
  Leftover try_request(Pieces request);
  std::vector<const Piece*> what_is_left(Pieces request, const Leftover& left);

  const Limits limits_;
  std::vector<Rejection> rejected_;
  std::optional<RefusalRun> refusals_;  ///< Those of the server in this batch.
  bool has_begun_ = false;              ///< the target has some of this batch
};

}  // namespace braid::connect::http
