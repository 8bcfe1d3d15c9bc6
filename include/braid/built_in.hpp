// Braid, Apache-2.0.
//
// What the broker offers to its own extensions, `connect` and `rules`, beyond <braid/extension.hpp>. This header is not
// installed and can change in any release.
//
// A built-in extension runs by default, and must cost nothing until it is used. So the broker creates the log of its
// shards only on request, and starts its `on_each_loop` instances only once that log exists.
#pragma once

#include "extension.hpp"

namespace braid {
class Json;
}

namespace braid::ext {

/// The broker adds this header to a request whose sender may not administer it. Such a sender may have no right to read
/// messages, so the answer must not quote errors, which can contain them.
inline constexpr const char* kRestrictedHeader = "braid-restricted";
inline constexpr const char* kWithheld = "only administrators may read this text";

/// The result of `decode`, with the logical types of its JSON (model/logical_type.hpp).
struct TypedDecoded : Decoded {
  std::string type_marks = {};
  std::shared_ptr<const Json> row_type = {};  ///< See schemas/row_type.hpp. Null if the value has no schema.
};

/// Every Client that the broker passes to a hook is one of these.
class BuiltInClient : public Client {
 public:
  static const BuiltInClient& of(const Client& client) { return static_cast<const BuiltInClient&>(client); }
  /// It is 0 without a TCP connection.
  virtual std::uint16_t port() const = 0;

 protected:
  ~BuiltInClient() = default;
};

/// What an MQTT client has asked for in its CONNECT.
struct MqttTerms {
  std::uint32_t expiry_s = 0;
  std::uint16_t keep_alive_s = 0;
  std::uint8_t level = 0;  ///< This is 3, 4 or 5, and 0 for another protocol.
  bool clean_start = false;
};

/// What it was returned for lasts until its last copy is destroyed.
using Lease = std::shared_ptr<const void>;

/// Every Event that has a client is one of these.
struct ClientEvent : Event {
  static const ClientEvent& of(const Event& event) { return static_cast<const ClientEvent&>(event); }

  std::int64_t connected_ms = 0;
  MqttTerms mqtt = {};
  std::string_view local_address = {};
  std::uint16_t local_port = 0;
  std::string_view reason = {};          ///< It says why an MQTT client has disconnected, in EMQX's words.
  std::optional<std::uint8_t> qos = {};  ///< This is the QoS that an MQTT subscription was granted.
  /// A disconnected MQTT client's next connection waits for this, so that its events come behind this one's outputs.
  Lease order = {};
};

class BuiltInMessage : public Message {
 public:
  static BuiltInMessage& of(Message& message) { return static_cast<BuiltInMessage&>(message); }
  /// The refusal that follows is no judgement of the message. MQTT 3 gets no acknowledgement for it.
  virtual void note_failure() = 0;
  /// It is only traced, or it repeats a message that hooks see by itself. So judging it must have no other effect.
  virtual bool is_trial() const = 0;

 protected:
  ~BuiltInMessage() = default;
};

class BuiltInBroker : public Broker {
 public:
  static BuiltInBroker& of(Broker& broker) { return static_cast<BuiltInBroker&>(broker); }

  enum class Part : std::uint8_t { value, key };
  /// Like `decode`. For a key, `encoded.value` holds the key, and its subject is TOPIC-key.
  virtual TypedDecoded decode_typed(const Encoded& encoded, Part part,
                                    std::function<void(const TypedDecoded&)> later) = 0;

  /// Finds the offset before which a partition's records are in the last fifth of their retention. It is 0 if none are.
  virtual void find_expiring(const std::string& topic, std::int32_t partition, std::int64_t first, std::int64_t end,
                             std::function<void(std::int64_t offset)> done) = 0;

  /// Creates the log of the extension's shards unless it exists. `done` runs when `ask` can reach them.
  virtual void create_shards(Done done) = 0;
  /// Says that the hooks of all loops of this node apply the definitions of this generation.
  virtual void note_applied(std::int64_t generation) = 0;
  /// `done` runs when every other node of the cluster has said so of this generation, or of a later one.
  virtual void await_applied(std::int64_t generation, Done done) = 0;
  /// Asks the extension's `on_request` on every other node. Nodes that do not answer within a second are left out.
  virtual void ask_other_nodes(std::string method, std::string path,
                               std::function<void(std::vector<Response>)> done) = 0;
  /// Shows a sentence in the node's health report while the lease lasts. It does not affect readiness.
  virtual Lease report_problem(std::string sentence) = 0;
  /// Whether the extension's shards can move to another node.
  virtual bool is_clustered() const = 0;

 protected:
  ~BuiltInBroker() = default;
};

class BuiltInDefinition : public Definition {
 public:
  static BuiltInDefinition& of(Definition& definition) { return static_cast<BuiltInDefinition&>(definition); }

  /// The setting `storage.path`.
  virtual std::string data_directory() const = 0;

 protected:
  ~BuiltInDefinition() = default;
};

}  // namespace braid::ext
