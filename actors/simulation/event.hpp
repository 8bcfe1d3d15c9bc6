// Braid, Apache-2.0.
//
// One line of a history: what a client sent or saw, or what happened to a node.
#pragma once

#include <cstdint>
#include <string>

namespace braid::simulation {

struct Event {
  enum class Kind : std::uint8_t {
    connected,
    disconnected,
    subscribed,
    sent,
    acknowledged,  ///< in a transaction: committed
    refused,       ///< it may be there or not
    aborted,
    received,
    rejected,   ///< behind `received`: it is to be a dead letter
    accepting,  ///< behind `received`, in a share group: it may be finished from now on
    accepted,   ///< and it is
    retained,   ///< received, as the answer to the last `subscribed`
    rewound,    ///< a reader of Kafka begins again, to see that all is still there
    committed,  ///< a group's offset
    resumed,    ///< and what the broker says that it is
    answered,   ///< by the admin port
    fault,
    affected,  ///< the fault before also harms this node
    healed,
    started,
    ended,
    leads,
  };

  Kind kind;
  std::string to{}, value{};
  std::int32_t partition = -1;
  std::int64_t offset = -1;
  bool is_again = false;         ///< sent before, or marked as redelivered
  std::int64_t transaction = 0;  ///< counted by its client
  std::string key{};             ///< only in a compacted topic
  bool is_tombstone = false;
  std::int32_t generation = 0;  ///< of a classic group
  std::int64_t asked_ms = 0;    ///< when the commit was sent, or the fetch that has brought what is accepted
  std::int32_t status = 0;
  std::string text{};
  bool is_by_node = false;  ///< the node has ended the connection, or has fallen silent on it
  std::int32_t node = 0;
  std::string client{};
  std::int64_t ms = 0;
};

/// What it does not have is left out.
std::string to_json_line(const Event& event);

}  // namespace braid::simulation
