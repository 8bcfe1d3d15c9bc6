// Braid, Apache-2.0.
//
// A device shadow. Applications publish to shadow/DEVICE/desired/FIELD, and devices to shadow/DEVICE/reported/FIELD.
// While the two differ, the desired value is published to commands/DEVICE/FIELD again and again.
#include <braid/actor.hpp>

using namespace braid::ext;

struct Document {
  std::map<std::string, std::string> desired, reported;
  Ticket reminder;
};
struct Remind {};

struct Shadow : Actor<Document, Record, Remind> {
  void on(const Record& update) {
    const std::string_view side = level_of(update.key, 2);
    if (side != "desired" && side != "reported") return;
    (side == "desired" ? state.desired : state.reported)[std::string(level_of(update.key, 3))] = update.value;
    cancel(state.reminder);
    on(Remind{});
  }

  void on(const Remind&) {
    state.reminder = {};
    for (const auto& [field, value] : state.desired) {
      if (state.reported.contains(field) && state.reported.at(field) == value) continue;
      publish({.topic = ("commands/" + std::string(key()) + '/').append(field), .value = value});
      if (!state.reminder) state.reminder = after(1000, Remind{});
    }
  }
};

BRAID_EXTENSION(shadow, Definition& it) {
  add_actor<Shadow>(it).feed_from_filter("shadow/+/+/+");
}
