// Braid, Apache-2.0.
//
// A message on its way through hooks. It shows what its session has anyway, so one that is only looked at costs no copy
// and no allocation; changes lie beside it, and the session takes them over in its protocol's form.
#pragma once

#include <braid/extension.hpp>

#include "model/record_format.hpp"

namespace braid {

class Hooks;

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

class HookedMessage final : public ext::Message {
 public:
  struct Parts {
    std::string_view topic, key, value;
    HookedHeaders headers;
    std::string_view exchange = {}, queue = {};
    bool is_will = false;
  };
  HookedMessage(const ext::Client& client, const Parts& parts) : client_(client), parts_(parts) {}

  const ext::Client& client() const override { return client_; }
  std::string_view topic() const override { return is_routed() ? *changes_->topic : parts_.topic; }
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

  /// As it came.
  std::size_t bytes() const { return parts_.key.size() + parts_.value.size() + parts_.headers.encoded.size(); }
  bool is_changed() const { return changes_ != nullptr; }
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

  /// Behind Verdict::later: who gets the verdict, with a copy of this message, in a later turn of the loop.
  using Judged = std::function<void(ext::Verdict, const HookedMessage&)>;
  void when_judged(Judged judged);

 private:
  friend class Hooks;
  class Waiting;
  struct Changes {
    std::optional<std::string> topic, value;
    HeaderChanges headers;
  };
  Changes& changes() { return *(changes_ ? changes_ : changes_ = std::make_unique<Changes>()); }
  bool is_replaced(std::string_view name) const { return changes_ && changes_->headers.contains(name); }

  const ext::Client& client_;
  const Parts parts_;
  std::unique_ptr<Changes> changes_;
  mutable std::optional<std::vector<ext::Header>> headers_;
  Hooks* storing_ = nullptr;  ///< while it is on its way into the broker
  std::shared_ptr<Waiting> waiting_;
};

}  // namespace braid
