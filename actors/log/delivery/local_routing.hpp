// Braid, Apache-2.0.
//
// Hands committed batches to the routers of this node, and collects their answers. It is a part of one actor.
#pragma once

#include <functional>
#include <unordered_map>

#include "actors/log/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::delivery {

inline constexpr const char* kNotStoredForAll = "not every destination session or queue could store it";

class LocalRouting {
 public:
  using Waiter = decltype(StoreReceipt::waiter);
  /// It gets the token of a batch. With an error, some session or queue has not stored its messages.
  using Finished = std::function<void(std::uint64_t token, Errc)>;

  struct Options {
    std::int64_t arrived_us = 0;  ///< As in PublishBatch.
    bool awaits_routers = false;  ///< The routers answer even if no session stores anything.
    Audience audience = Audience::all;
    std::shared_ptr<const ShardSet> shards = {};
    AdmissionRef admission = {};
  };

  LocalRouting(PinnedBase& owner, LogServices& services, Finished finished)
      : owner_(owner), services_(services), finished_(std::move(finished)) {}

  /// Returns false if the batch is finished already. Otherwise `finished` follows later.
  [[nodiscard]] bool route(std::uint64_t token, const TopicRef& topic, const AppendBatch& stored, Options options);
  /// The owner has to take MessagesStored, and to pass it on to this.
  void stored(const MessagesStored& message);
  /// Returns a token that differs from all that the routers' answers carry.
  std::uint64_t draw_token() { return next_token_++; }
  bool is_idle() const { return open_.empty(); }

 private:
  struct Open {
    std::uint64_t token = 0;
    std::int64_t missing = 0;  ///< Answers of routers.
    bool is_counted = false;   ///< It is known how many there are.
    Errc error = Errc::none;
  };

  void route_through_keeper(Retain request);
  void count(std::uint64_t id, std::size_t routers);
  void finish_if_answered(std::uint64_t id);

  PinnedBase& owner_;
  LogServices& services_;
  const Finished finished_;
  std::unordered_map<std::uint64_t, Open> open_;
  std::uint64_t next_token_ = 1;
  std::uint32_t at_keeper_ = 0;  ///< Batches that the keeper of retained messages has not routed yet.
};

}  // namespace braid::delivery
