// Braid, Apache-2.0.
#include "actors/simulation/event.hpp"

#include "config/json.hpp"

namespace braid::simulation {

std::string to_json_line(const Event& event) {
  constexpr const char* kKinds[] = {"connected", "disconnected", "subscribed", "sent",      "acknowledged", "refused",
                                    "aborted",   "received",     "rejected",   "accepting", "accepted",     "retained",
                                    "rewound",   "committed",    "resumed",    "answered",  "fault",        "affected",
                                    "healed",    "started",      "ended",      "leads"};
  static_assert(std::size(kKinds) == static_cast<std::size_t>(Event::Kind::leads) + 1);
  Json::Object line{{"ms", event.ms}};
  const auto add = [&](bool has_it, const char* name, Json value) {
    if (has_it) line.emplace_back(name, std::move(value));
  };
  add(!event.client.empty(), "client", event.client);
  add(event.node != 0, "node", event.node);
  add(true, "event", kKinds[static_cast<std::size_t>(event.kind)]);
  add(!event.to.empty(), "to", event.to);
  add(event.status != 0, "status", event.status);
  add(!event.key.empty(), "key", event.key);
  add(event.is_tombstone, "tombstone", true);
  add(!event.value.empty(), "value", event.value);
  add(event.partition >= 0, "partition", event.partition);
  add(event.offset >= 0, "offset", event.offset);
  add(event.transaction != 0, "transaction", event.transaction);
  add(event.generation != 0, "generation", event.generation);
  add(event.asked_ms != 0, "asked_ms", event.asked_ms);
  add(event.is_again, "again", true);
  add(event.is_by_node, "by_node", true);
  add(!event.text.empty(), "text", event.text);
  return to_json(line);
}

}  // namespace braid::simulation
