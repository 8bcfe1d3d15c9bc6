// Braid, Apache-2.0.
//
// The definitions as one loop has them. Every loop applies the same changes in the same order, so all of them route
// alike.
#include <fmt/format.h>

#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/subscription_filter.hpp"
#include "model/crc32c.hpp"
#include "model/names.hpp"

namespace braid::amqp {

namespace {

std::string queue_in(std::string_view name, const std::string& vhost) {
  return "queue '" + std::string(name) + "' in vhost '" + vhost + "'";
}

}  // namespace

TopologyError VhostView::no_queue(std::string_view name) const {
  return {ReplyCode::not_found, "no " + queue_in(name, this->name())};
}

TopologyError VhostView::locked(std::string_view name) const {
  return {ReplyCode::resource_locked,
          "cannot obtain exclusive access to locked " + queue_in(name, this->name()) +
              ". It could be originally declared on another connection or the exclusive property value "
              "does not match that of the original declaration."};
}

Refusal VhostView::check_access(std::string_view name, const QueuePlace& place, ConnectionNumber who) const {
  return place.usable_by(who) ? Refusal() : locked(name);
}

std::size_t VhostView::memory_bytes() const {
  std::size_t bytes =
      sizeof(*this) + topology_->memory_bytes() + topology_->queues() * sizeof(QueuePlace) + subscription_filter_bytes_;
  for (const PolicyMap& policies : policies_)
    for (const auto& [name, policy] : policies)
      bytes += sizeof(Policy) + policy->definition().pattern.size() + policy->definition().definition.size();
  return bytes;
}

VhostDirectory::VhostDirectory(std::uint64_t seed) : seed_(seed) {
  apply({DefineVhost{std::string(default_vhost)}});
}

namespace {

/// Returns a part of a topic name that stands for a text which cannot be one.
std::string substitute_name(std::string_view text) {
  constexpr std::size_t most_kept_bytes = 100;
  std::string name(text.substr(0, most_kept_bytes));
  for (char& each : name)
    if (!is_valid_topic_name({&each, 1})) each = '_';
  return fmt::format("{}-{:08x}", name, crc32c(text));
}

}  // namespace

std::string stream_topic(std::string_view vhost, std::string_view queue) {
  std::string prefix;
  if (vhost != default_vhost) {
    prefix = std::string(vhost) + '.';
    if (!is_valid_topic_name(prefix + 'a')) prefix = substitute_name(vhost) + '.';
  }
  std::string topic = prefix + std::string(queue);
  return queue.empty() || is_valid_topic_name(topic) ? topic : prefix + substitute_name(queue);
}

std::optional<std::string_view> VhostView::find_stream_of(std::string_view topic) const {
  const auto found = streams_.find(topic);
  return found == streams_.end() ? std::nullopt : std::optional<std::string_view>(found->second);
}

void VhostView::index_queue(std::string_view queue, bool is_added) {
  const QueuePlace* place = find_queue(queue);
  if (!place) return;
  if (place->type == QueueType::stream) {
    std::string topic = stream_topic(name(), queue);
    is_added ? void(streams_.emplace(std::move(topic), queue)) : void(streams_.erase(topic));
  }
  if (!place->subscription || (place->subscription->selector.empty() && !place->subscription->no_local_container))
    return;
  const std::size_t bytes =
      sizeof(SubscriptionFilter) + place->subscription->selector.memory_bytes() + place->subscription->arguments.size();
  subscription_filters_ = is_added ? subscription_filters_ + 1 : subscription_filters_ - 1;
  subscription_filter_bytes_ = is_added ? subscription_filter_bytes_ + bytes : subscription_filter_bytes_ - bytes;
}

const VhostView* VhostDirectory::stream_owner(std::string_view topic) const {
  for (const auto& [name, vhost] : vhosts_)
    if (vhost->find_stream_of(topic)) return vhost.get();
  return nullptr;
}

std::shared_ptr<VhostView> VhostDirectory::find(std::string_view vhost) const {
  const auto found = vhosts_.find(vhost);
  return found == vhosts_.end() ? nullptr : found->second;
}

namespace {

/// Changes of what is in one virtual host.
class Applier {
 public:
  Applier(Vhost& topology, std::vector<QueuePlace>& places, std::array<PolicyMap, 2>& policies,
          std::size_t& keeping_keys)
      : topology_(topology), places_(places), policies_(policies), keeping_keys_(keeping_keys) {}

  Refusal operator()(const DefineExchange& change) {
    return topology_.declare_exchange({.name = change.name,
                                       .type = change.type,
                                       .durable = change.durable,
                                       .auto_delete = change.auto_delete,
                                       .internal = change.internal,
                                       .arguments = Table(change.arguments.view())});
  }
  Refusal operator()(const DropExchange& change) { return topology_.delete_exchange(change.name, change.if_unused); }
  Refusal operator()(const DefineBinding& change) {
    const Table arguments(change.arguments.view());
    if (change.to_exchange) return topology_.bind_exchange(change.destination, change.source, change.key, arguments);
    return topology_.bind_queue(change.destination, change.source, change.key, arguments, change.who);
  }
  Refusal operator()(const DropBinding& change) {
    const Table arguments(change.arguments.view());
    if (change.to_exchange) return topology_.unbind_exchange(change.destination, change.source, change.key, arguments);
    return topology_.unbind_queue(change.destination, change.source, change.key, arguments, change.who);
  }
  Refusal operator()(const AddQueue& change) {
    // What is declared exclusive is gone after a restart, however durable it was called.
    const bool durable = change.place.durable && change.place.exclusive_to == ConnectionNumber::none;
    const auto number = static_cast<std::size_t>(topology_.add_queue(change.name, durable, change.place.exclusive_to));
    if (number >= places_.size()) places_.resize(number + 1);
    set_place(number, change.place);
    return {};
  }
  Refusal operator()(const RemoveQueue& change) {
    if (const auto number = topology_.find_queue(change.name)) {
      set_place(static_cast<std::size_t>(*number), {});
      topology_.remove_queue(*number);
    }
    return {};
  }

  Refusal operator()(const DefinePolicy& change) {
    auto policy = Policy::make(change);
    if (!policy) return TopologyError{ReplyCode::precondition_failed, policy.error()};
    policies_[change.of_operator ? 1 : 0][change.name] = std::move(*policy);
    return {};
  }
  Refusal operator()(const DropPolicy& change) {
    if (policies_[change.of_operator ? 1 : 0].erase(change.name) > 0) return {};
    return TopologyError{ReplyCode::not_found, (change.of_operator ? "no operator policy '" : "no policy '") +
                                                   change.name + "' in vhost '" + change.vhost + "'"};
  }
  Refusal operator()(const SetQueueRules& change) {
    if (const auto number = topology_.find_queue(change.name)) {
      QueuePlace place = places_[static_cast<std::size_t>(*number)];
      place.rules = change.rules;
      set_place(static_cast<std::size_t>(*number), std::move(place));
    }
    return {};
  }
  Refusal operator()(const SetAlternateExchange& change) {
    if (const auto number = topology_.find_exchange(change.name))
      topology_.set_default_alternate(*number, change.alternate);
    return {};
  }
  Refusal operator()(const TrimBindings& change) {
    if (change.of_exchange) {
      if (const auto number = topology_.find_exchange(change.name)) topology_.trim_exchange(*number);
    } else if (const auto queue = topology_.find_queue(change.name)) {
      topology_.trim_queue(*queue);
    }
    return {};
  }

 private:
  void set_place(std::size_t number, QueuePlace place) {
    const auto keeps_keys = [](const QueuePlace& each) {
      const auto target = dead_letter_target(each);
      return target && !target->routing_key;
    };
    if (keeps_keys(places_[number])) --keeping_keys_;
    if (keeps_keys(place)) ++keeping_keys_;
    places_[number] = std::move(place);
  }

  Vhost& topology_;
  std::vector<QueuePlace>& places_;
  std::array<PolicyMap, 2>& policies_;
  std::size_t& keeping_keys_;
};

}  // namespace

/// Sessions hold the views, so those of virtual hosts that stay get the new contents.
void VhostDirectory::finish_replacement() {
  const std::unique_ptr<VhostDirectory> next = std::move(replacement_);
  if (!next) return;
  for (const auto& [name, view] : vhosts_) {
    const auto its = next->vhosts_.find(name);
    view->deleted_ = its == next->vhosts_.end();
    if (view->deleted_) continue;
    its->second->version_ += view->version_;
    its->second->policies_version_ += view->policies_version_;
    *view = std::move(*its->second);
    its->second = view;
  }
  vhosts_ = std::move(next->vhosts_);
}

Refusal VhostDirectory::apply(const DefinitionChange& change) {
  if (std::holds_alternative<BeginReplacement>(change.what)) {
    replacement_ = std::make_unique<VhostDirectory>(seed_);
    return {};
  }
  if (std::holds_alternative<FinishReplacement>(change.what)) return finish_replacement(), Refusal();
  if (replacement_) return replacement_->apply(change);
  if (const auto* added = std::get_if<DefineVhost>(&change.what)) {
    auto& view = vhosts_[added->name];
    if (!view) view = std::make_shared<VhostView>(added->name, seed_);
    view->definition_ = std::make_shared<const DefineVhost>(*added);
    return {};
  }
  if (const auto* dropped = std::get_if<DropVhost>(&change.what)) {
    if (const auto gone = vhosts_.extract(dropped->name)) gone.mapped()->deleted_ = true;
    return {};
  }
  return std::visit(
      [this](const auto& what) -> Refusal {
        if constexpr (requires { what.vhost; }) {
          const auto view = find(what.vhost);
          if (!view) return TopologyError{ReplyCode::not_allowed, "vhost '" + what.vhost + "' not found"};
          ++view->version_;
          using What = std::decay_t<decltype(what)>;
          if constexpr (std::is_same_v<What, DefinePolicy> || std::is_same_v<What, DropPolicy>)
            ++view->policies_version_;
          if constexpr (std::is_same_v<What, RemoveQueue>) view->index_queue(what.name, false);
          Refusal refusal = Applier(view->topology(), view->places_, view->policies_, view->queues_keeping_keys_)(what);
          if constexpr (std::is_same_v<What, AddQueue>) view->index_queue(what.name, true);
          return refusal;
        }
        return {};
      },
      change.what);
}

}  // namespace braid::amqp
