// Braid, Apache-2.0.
#include "actors/simulation/costs.hpp"

#include <array>
#include <numeric>

#include "actors/log/calls/messages.hpp"
#include "actors/log/calls/wire_forms.hpp"
#include "cluster/wire/frames.hpp"
#include "runtime/simulation/sim_faults.hpp"

namespace braid::simulation {
namespace {

template <std::size_t... numbers>
std::string name_of_call(std::uint8_t kind, std::index_sequence<numbers...>) {
  static constexpr std::array signatures{calls::signature_of<static_cast<calls::Kind>(numbers)>()...};
  const std::string_view name = calls::enumerator_in(signatures.at(kind));
  return "call " + std::string(name.substr(name.rfind(':') + 1));
}

std::string kind_of_message(const cluster::ShardMessage& message) {
  if (const auto* call = std::get_if<cluster::Call>(&message.body))
    return name_of_call(call->kind, std::make_index_sequence<calls::kKinds>());
  if (std::holds_alternative<cluster::CallReply>(message.body)) return "reply to a call";
  const auto* frame = std::get_if<cluster::RaftFrame>(&message.body);
  if (frame == nullptr) return "shard copy";
  if (std::holds_alternative<raft::Append>(frame->payload)) return "shard append";
  if (std::holds_alternative<raft::AppendAccepted>(frame->payload)) return "shard acknowledgement";
  return "shard heartbeat or vote";
}

std::string kind_of_frame(const cluster::FrameBody& body) {
  if (std::holds_alternative<cluster::Pulse>(body)) return "pulse";
  if (const auto* note = std::get_if<cluster::MemberNote>(&body))
    return note->is_bulk ? "interest" : "lease or barrier";
  return std::holds_alternative<cluster::Hello>(body) ? "hello" : "catalog";
}

}  // namespace

Costs::Costs(Stage& stage)
    : stage_(stage), began_ms_(stage.loop.now_ms()), received_before_(stage.count_of(Event::Kind::received)) {
  observe_world(stage_.outside,
                {std::bind_front(&Costs::count_write, this), std::bind_front(&Costs::count_handler, this)});
}

Costs::~Costs() {
  observe_world(stage_.outside, {});
}

/// A node writes each frame in one call. The messages of a parcel share its bytes in proportion to their own.
void Costs::count_write(const std::string& from, const std::string& to, const Bytes& bytes) {
  const std::string& clients = stage_.outside.name();
  count_handler(to, from == clients ? "read from a client" : "read from a node");
  if (from == clients || to == clients) return;
  const auto frame = cluster::decode_frame(bytes);
  if (!frame) return count_message(from, "hello", bytes.size());
  const auto* parcel = std::get_if<cluster::Parcel>(&frame->body);
  if (parcel == nullptr) return count_message(from, kind_of_frame(frame->body), bytes.size());
  std::vector<std::size_t> sizes;
  sizes.reserve(parcel->messages.size());
  for (const cluster::ShardMessage& message : parcel->messages)
    sizes.push_back(cluster::encode_frame({0, cluster::Parcel{0, {message}}}).size());
  std::size_t sizes_left = std::accumulate(sizes.begin(), sizes.end(), std::size_t{0}), bytes_left = bytes.size();
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    const std::size_t share = bytes_left * sizes[i] / sizes_left;
    count_message(from, kind_of_message(parcel->messages[i]), share);
    bytes_left -= share;
    sizes_left -= sizes[i];
  }
}

void Costs::count_message(const std::string& from, const std::string& kind, std::size_t bytes) {
  for (Counts* counts : {&by_node_[from], &by_kind_[kind]}) {
    ++counts->messages;
    counts->bytes += static_cast<std::int64_t>(bytes);
  }
}

void Costs::count_handler(const std::string& node, std::string_view name) {
  if (node == stage_.outside.name()) return;
  ++by_node_[node].handler_calls;
  const auto known = handlers_.find(name);
  ++(known != handlers_.end() ? known : handlers_.emplace(name, 0).first)->second;
}

Json Costs::to_json() const {
  Json::Object nodes, kinds;
  for (const auto& [node, counts] : by_node_)
    nodes.emplace_back(
        node,
        Json::Object{{"messages", counts.messages}, {"bytes", counts.bytes}, {"handler_calls", counts.handler_calls}});
  for (const auto& [kind, counts] : by_kind_)
    kinds.emplace_back(kind, Json::Object{{"messages", counts.messages}, {"bytes", counts.bytes}});
  return Json::Object{{"ms", stage_.loop.now_ms() - began_ms_},
                      {"delivered", stage_.count_of(Event::Kind::received) - received_before_},
                      {"nodes", std::move(nodes)},
                      {"kinds", std::move(kinds)},
                      {"handlers", Json::Object(handlers_.begin(), handlers_.end())}};
}

}  // namespace braid::simulation
