// Braid, Apache-2.0.
//
// Holds a history against what the protocols promise. It knows what the clients know and nothing of the broker's
// insides. A message is known by its value.
#pragma once

#include <array>
#include <optional>
#include <tuple>

#include "actors/simulation/event.hpp"
#include "actors/simulation/scenario.hpp"
#include "actors/simulation/undisturbed.hpp"

namespace braid::simulation {

/// docs/simulation.md says what each means.
inline constexpr std::array<std::string_view, 12> kRules{"lost",      "doubled", "reordered", "invented",
                                                         "conflict",  "aborted", "torn",      "stale",
                                                         "forgotten", "stuck",   "broken",    "leaked"};

class Checker {
 public:
  /// `scenario` outlives it.
  explicit Checker(const Scenario& scenario);

  void see(const Event& event);
  /// An extension sends this to a topic or an MQTT topic. No rule applies to it.
  void see_extension_output(std::string_view to, std::string_view value);
  /// For what no history shows.
  void violate(std::string_view rule, const std::string& text);
  /// Whether a reader has yet to get something.
  bool is_anything_owed() const;
  /// The history is over.
  void finish();

  /// "rule: sentence"; the first few of each rule.
  const std::vector<std::string>& violations() const { return violations_; }
  /// How many messages the readers have rightly not found any more at the end.
  std::int64_t compacted() const { return compacted_; }

 private:
  using Place = std::tuple<std::string, std::int32_t, std::int64_t>;  ///< topic, partition, offset
  using Key = std::pair<std::int32_t, std::string>;                   ///< in its partition; each has one writer
  struct Message {
    const ClientPlan* writer = nullptr;
    std::size_t number = 0;  ///< in the order of all first sendings
    std::int32_t partition = -1;
    std::int64_t transaction = 0;
    std::string key{};  ///< only in a compacted topic
    bool is_tombstone = false;
    bool was_sent_again = false, is_acknowledged = false, is_aborted = false;
    bool may_be_routed_again = false;  ///< It was open when shard 0 moved, so its leader sends it to the next.
    std::int64_t acknowledged_ms = 0;
    std::optional<Place> place{};
  };
  struct Generation {
    std::int64_t committed_ms = 0;                 ///< the first answer
    std::map<std::int32_t, std::string> owners{};  ///< who has committed, by partition
  };
  /// The consumers of a queue are one; so are the members of a group, and of a shared subscription.
  struct Reader {
    const ClientPlan* plan = nullptr;  ///< of the client that asks for least
    int clients = 0;
    std::set<std::string> seen{}, owed{};
    std::map<std::pair<const ClientPlan*, std::int32_t>, std::size_t> last{};  ///< number, by writer and partition
    std::map<const ClientPlan*, std::size_t> acknowledged{}, acknowledged_when_asked{};  ///< of what is retained
    std::map<std::int32_t, std::int64_t> committed{};
    std::map<Key, const Message*> newest{};
    std::optional<Event> stale{};                 ///< the first such answer on this connection
    std::size_t sent_before_it = 0;               ///< messages, when it subscribed last
    std::size_t sent_before_all = 0;              ///< messages that are not promised to it
    std::set<std::string> may_lack_mark{};        ///< docs/amqp.md: what a consumer has found waiting
    std::map<std::string, std::int32_t> nodes{};  ///< of its clients that are connected
    std::string active{};        ///< the client that has got the last message, while that connection lasts
    bool was_disturbed = false;  ///< one of its clients has gone, or was on a node that was not healthy
    bool takes_dead_letters = false;
    std::set<std::string> dead_letters{};              ///< what was rejected to it
    std::map<Place, std::int64_t> accepted_ms{};       ///< by a share group: the first answer
    std::map<std::int32_t, Generation> generations{};  ///< of a classic group, by number
  };

  bool is_promised(const ClientPlan& writer, const ClientPlan& reader) const;
  bool is_extension_output(const Event& event, const ClientPlan& reader) const;
  Reader& reader_of(const ClientPlan& client);
  bool is_in_memory(const Message& message) const {
    return scenario_.in_memory.contains(message.writer->address) && message.writer->protocol == Protocol::kafka;
  }
  bool may_be_gone(const Message& message, const Reader& reader) const;

  void see_sent(const Event& event, const ClientPlan& writer);
  void see_acknowledged(const Event& event);
  void see_received(const Event& event, Reader& reader);
  void see_connection(const Event& event, Reader& reader);
  void see_consumer(const Event& event, Reader& reader);
  void see_rejected(const Event& event);
  void see_accepted(const Event& event, Reader& reader);
  void see_generation(const Event& event, Reader& reader);
  void see_retained(const Event& event, Reader& reader);
  void judge_stale(Reader& reader);
  void see_place(const std::string& value, const Place& place);
  void pass_over_gone(Reader& reader);
  void check_transactions(const Reader& reader);

  const Scenario& scenario_;
  std::map<std::string_view, const ClientPlan*> clients_;           ///< by name
  std::map<std::string, Message> messages_;                         ///< by value
  std::map<std::string, std::set<std::string>> extension_outputs_;  ///< Where they went, by value.
  std::map<Place, std::string> values_;
  std::map<Key, std::vector<const Message*>> tombstones_;
  std::map<std::string, Reader> readers_;
  std::map<std::pair<const ClientPlan*, std::int32_t>, std::int64_t> last_offsets_;  ///< by writer and partition
  std::int64_t former_lease_ends_ms_ = -1;  ///< Until then the former service host may go on routing.
  std::size_t sent_before_calm_ =
      SIZE_MAX;  ///< messages; those behind them have had one leader of shard 0, and no fault
  UndisturbedCheck undisturbed_;
  static constexpr std::int64_t kLearnOfLeaderMs = 500;
  std::int64_t formed_at_ms_ = INT64_MAX;
  std::int64_t compacted_ = 0;
  std::vector<std::string> violations_;
  std::map<std::string_view, int> told_;  ///< by rule
};

}  // namespace braid::simulation
