// Braid, Apache-2.0.
#include "actors/vhosts/definitions/stored.hpp"

#include <cstring>

#include "model/byte_io.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint8_t exchange_durable_bit = 1, exchange_auto_delete_bit = 2, exchange_internal_bit = 4;

std::optional<Bytes> take_table(ByteReader& in) {
  Bytes table = in.take(in.remaining());
  if (check_table(table.view(), stored_limits)) return std::nullopt;
  return table;
}

}  // namespace

/// Without a value when nothing is said of it.
DefinitionEdit store(const DefineVhost& vhost) {
  if (vhost == DefineVhost{vhost.name}) return {DefinitionKind::amqp_vhost, Bytes::copy(vhost.name), Bytes()};
  ByteWriter value;
  value.u8(static_cast<std::uint8_t>(vhost.default_queue_type));
  value.sized(vhost.description);
  for (const std::string& tag : vhost.tags) value.sized(tag);
  return {DefinitionKind::amqp_vhost, Bytes::copy(vhost.name), value.finish()};
}

DefinitionEdit store(const DefineExchange& exchange) {
  ByteWriter key, value;
  key.sized(exchange.vhost);
  key.sized(exchange.name);
  value.sized(exchange.type);
  value.u8(static_cast<std::uint8_t>((exchange.durable ? exchange_durable_bit : 0) |
                                     (exchange.auto_delete ? exchange_auto_delete_bit : 0) |
                                     (exchange.internal ? exchange_internal_bit : 0)));
  value.raw(exchange.arguments);
  return {DefinitionKind::amqp_exchange, key.finish(), value.finish()};
}

DefinitionEdit store(const DefineBinding& binding) {
  ByteWriter key;
  key.sized(binding.vhost);
  key.u8(binding.to_exchange ? 1 : 0);
  key.sized(binding.source);
  key.sized(binding.destination);
  key.sized(binding.key);
  key.raw(binding.arguments);
  return {DefinitionKind::amqp_binding, key.finish(), Bytes()};
}

/// In the byte of a policy's target.
constexpr std::uint8_t kCoversStreams = 0x80;

DefinitionEdit store(const DefinePolicy& policy) {
  ByteWriter key, value;
  key.sized(policy.vhost);
  key.sized(policy.name);
  value.sized(policy.pattern);
  value.u8(static_cast<std::uint8_t>(policy.apply_to) | (policy.covers_streams ? kCoversStreams : 0));
  value.i32(policy.priority);
  value.raw(policy.definition);
  return {policy.of_operator ? DefinitionKind::amqp_operator_policy : DefinitionKind::amqp_policy, key.finish(),
          value.finish()};
}

DefinitionEdit forget(DefinitionEdit stored) {
  stored.value.reset();
  return stored;
}

std::optional<DefinitionChange> load(const Definition& stored) {
  ByteReader key(stored.key), value(stored.value);
  switch (stored.kind) {
    case DefinitionKind::account:
    case DefinitionKind::cluster:
      return std::nullopt;
    case DefinitionKind::amqp_vhost: {
      DefineVhost vhost{stored.key.str()};
      if (stored.value.empty()) return DefinitionChange{std::move(vhost)};
      const std::uint8_t type = value.u8();
      vhost.description = value.take_sized();
      while (!value.failed() && value.remaining() > 0) vhost.tags.emplace_back(value.take_sized());
      if (value.failed() || type > static_cast<std::uint8_t>(QueueType::stream)) return std::nullopt;
      vhost.default_queue_type = static_cast<QueueType>(type);
      return DefinitionChange{std::move(vhost)};
    }
    case DefinitionKind::amqp_exchange: {
      DefineExchange exchange;
      exchange.vhost = key.take_sized();
      exchange.name = key.take_sized();
      exchange.type = value.take_sized();
      const std::uint8_t bits = value.u8();
      exchange.durable = bits & exchange_durable_bit;
      exchange.auto_delete = bits & exchange_auto_delete_bit;
      exchange.internal = bits & exchange_internal_bit;
      const auto table = take_table(value);
      if (!table || key.failed() || value.failed()) return std::nullopt;
      exchange.arguments = *table;
      return DefinitionChange{std::move(exchange)};
    }
    case DefinitionKind::amqp_binding: {
      DefineBinding binding;
      binding.vhost = key.take_sized();
      binding.to_exchange = key.u8() != 0;
      binding.source = key.take_sized();
      binding.destination = key.take_sized();
      binding.key = key.take_sized();
      const auto table = take_table(key);
      if (!table || key.failed()) return std::nullopt;
      binding.arguments = *table;
      return DefinitionChange{std::move(binding)};
    }
    case DefinitionKind::amqp_policy:
    case DefinitionKind::amqp_operator_policy: {
      DefinePolicy policy;
      policy.of_operator = stored.kind == DefinitionKind::amqp_operator_policy;
      policy.vhost = key.take_sized();
      policy.name = key.take_sized();
      policy.pattern = value.take_sized();
      const std::uint8_t stored_target = value.u8(), target = stored_target & ~kCoversStreams;
      policy.covers_streams = stored_target != target;
      policy.priority = value.i32();
      const auto definition = take_table(value);
      if (!definition || key.failed() || value.failed() || target > static_cast<std::uint8_t>(PolicyTarget::streams))
        return std::nullopt;
      policy.apply_to = static_cast<PolicyTarget>(target);
      policy.definition = *definition;
      return DefinitionChange{std::move(policy)};
    }
  }
  return std::nullopt;
}

DefinitionEdit store_topic_end(const TopicKey& topic) {
  DefineBinding nowhere;
  nowhere.destination = topic.name;
  DefinitionEdit note = store(nowhere);
  note.value = Bytes::copy(std::string(topic.id.bytes.begin(), topic.id.bytes.end()));
  return note;
}

std::optional<TopicKey> load_topic_end(const Definition& stored) {
  TopicKey topic;
  if (stored.kind != DefinitionKind::amqp_binding || stored.value.size() != topic.id.bytes.size()) return std::nullopt;
  const auto nowhere = load(stored);
  if (!nowhere) return std::nullopt;
  topic.name = std::get<DefineBinding>(nowhere->what).destination;
  std::memcpy(topic.id.bytes.data(), stored.value.view().data(), topic.id.bytes.size());
  return topic;
}

}  // namespace braid::amqp
