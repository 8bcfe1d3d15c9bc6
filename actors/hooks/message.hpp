// Braid, Apache-2.0.
//
// A message on its way through hooks. It shows what its session has anyway, so one that is only looked at costs no copy
// and no allocation; changes lie beside it, and the session takes them over in its protocol's form.
#pragma once

#include <braid/built_in.hpp>

#include "actors/hooks/fate.hpp"
#include "model/record_format.hpp"

namespace braid {

/// Headers as a protocol has them.
struct HookedHeaders {
  enum class Form : std::uint8_t {
    mqtt,   ///< a block of properties
    kafka,  ///< `count` headers of a record
    amqp,   ///< flags and properties of 0-9-1
  };
  Form form;
  std::string_view encoded;
  std::int32_t count = 0;
};

/// Adds those that an extension sees.
void decode_headers(const HookedHeaders& headers, std::vector<ext::Header>& into);
/// In Kafka's form. The result shows `room`.
HookedHeaders encode_headers(std::span<const HeaderView> headers, Bytes& room);

/// Cut, and without what a protocol would not take for text.
std::string sendable_reason(std::string text);

/// Where a message will be stored.
struct Destinations {
  std::vector<std::string> topics;  ///< by their whole names, with the tenant
  std::vector<std::string> queues;
};

class HookedMessage final : public ext::BuiltInMessage {
 public:
  /// What kind of name `topic` is.
  enum class Named : std::uint8_t { by_mqtt, by_topic, by_routing_key };
  struct Parts {
    Named named;
    std::string_view topic, key, value;  ///< of a record that has none the last two have no data()
    HookedHeaders headers;
    std::string_view vhost = {}, exchange = {}, queue = {};
    std::int64_t time_ms = -1;  ///< -1: now
    std::uint8_t qos = 1;
    bool is_retained = false, is_will = false;
    bool has_more_keys = false;  ///< on its way in, with CC or BCC
    Feedback feedback = Feedback::refusals;
    bool is_repeated = false;  ///< It is the retained copy of a message that a link brings by itself.
  };
  HookedMessage(const ext::Client& client, const Parts& parts) : client_(client), parts_(parts) {}
  /// Makes them in place. To copy what was just written stalls the CPU for longer than all else of a hook takes.
  template <std::invocable Make>
  HookedMessage(const ext::Client& client, Make make) : client_(client), parts_(make()) {}

  const ext::Client& client() const override { return client_; }
  std::string_view topic() const override { return changes_ ? changed_topic() : parts_.topic; }
  std::string_view key() const override { return parts_.key; }
  std::string_view value() const override { return has_other_value() ? *changes_->value : parts_.value; }
  std::span<const ext::Header> headers() const override;
  std::string_view exchange() const override { return parts_.exchange; }
  std::string_view queue() const override { return parts_.queue; }
  void set_topic(std::string topic) override;
  void set_value(std::string value) override { changes().value = std::move(value); }
  void set_header(std::string name, std::optional<std::string> value) override;
  std::shared_ptr<ext::Postponed> postpone() override;
  bool is_will() const override { return parts_.is_will; }
  std::int32_t qos() const override { return parts_.qos; }
  bool is_retained() const override { return parts_.is_retained; }
  std::int64_t time_ms() const override;
  std::string stored_in() const override;
  std::vector<std::string> queues() const override { return destinations().queues; }
  void set_reason(std::string text) override;
  ext::Done hold() override;
  std::string_view name() const override { return parts_.named == Named::by_mqtt ? topic() : name_of_record(); }
  void note_failure() override { has_failed_ = true; }
  bool is_trial() const override;

  /// As it came.
  const Parts& parts() const { return parts_; }
  std::size_t bytes() const { return parts_.key.size() + parts_.value.size() + parts_.headers.encoded.size(); }
  /// By what it is now; none on its way out.
  Destinations destinations() const;

  Fate fate() const { return fate_; }
  /// It is refused because a hook could not judge it.
  bool has_failed() const { return has_failed_; }
  /// It was refused, and is kept as a dead letter because its sender cannot be told. Its fate is `dropped`.
  bool is_dead_letter() const { return changes_ && changes_->is_dead_letter; }
  /// Of a refusal: short, and text that any protocol can carry.
  std::string_view reason() const;
  /// It has waited, and what its session showed of it is gone.
  bool is_copy() const { return is_copy_; }
  bool is_changed() const { return is_routed() || has_other_value() || has_other_headers(); }
  bool is_routed() const { return changes_ && changes_->topic; }
  bool has_other_value() const { return changes_ && changes_->value; }
  bool has_other_headers() const { return changes_ && !changes_->headers.empty(); }
  /// By name; without a value: removed.
  using HeaderChanges = std::map<std::string, std::optional<std::string>, std::less<>>;
  const HeaderChanges& header_changes() const { return changes_->headers; }

  /// As they are now, each for its form. What a protocol cannot carry is left out.
  Bytes mqtt_properties() const;
  Bytes amqp_properties() const;
  std::vector<HeaderView> kafka_headers() const;

 private:
  friend class Gate;
  friend class WaitingMessage;
  struct Changes {
    std::optional<std::string> topic, value;
    HeaderChanges headers;
    std::string reason;
    std::vector<std::string> more_keys;  ///< CC and BCC
    std::size_t shown_key = 0;           ///< 0: the routing key
    bool is_dead_letter = false;
  };
  Changes& changes() { return *(changes_ ? changes_ : changes_ = std::make_unique<Changes>()); }
  bool is_replaced(std::string_view name) const { return changes_ && changes_->headers.contains(name); }
  std::string_view changed_topic() const;
  std::string_view name_of_record() const;
  /// False: they are too many.
  bool find_more_keys();
  /// False behind the last, when it shows the routing key again.
  bool show_next_key();

  const ext::Client& client_;
  const Parts parts_;
  std::unique_ptr<Changes> changes_;
  mutable std::optional<std::vector<ext::Header>> headers_;
  mutable std::unique_ptr<std::string> name_;      ///< It is set if the name is neither the key nor the topic.
  Gate* gate_ = nullptr;                           ///< while it is there
  std::shared_ptr<class WaitingMessage> waiting_;  ///< what the hook that has it has postponed
  std::uint64_t next_rank_ = 0;                    ///< hooks before that have let it pass
  Fate fate_ = Fate::passed;
  bool is_inbound_ = false, is_copy_ = false, is_in_hook_ = false, has_failed_ = false;
};

}  // namespace braid
