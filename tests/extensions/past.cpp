// Braid, Apache-2.0.
//
// Built for version 1 of the interface. It calls the last function that each class had then, so it notices when any has
// moved.
#include "version_1/extension.hpp"

using namespace braid::ext;

BRAID_EXTENSION(past, Definition& it) {
  it.fail_closed();
  it.on_each_loop([](Host& host) {
    host.before_store([&host](Message& message) {
      message.set_value(std::string(message.value()) + (message.is_will() ? " as a will" : " in the past"));
      host.after(0, [later = message.postpone()] { later->answer(Verdict::pass); });
      return Verdict::later;
    });
    host.on_event([](const Event& event) {
      if (event.kind > Event::Kind::group_changed) throw event.kind;
    });
    host.on_connection([](Connection& connection) { connection.write("hello"), connection.close(); });
  });
  it.at_each_shard(1, [](Shard& shard) {
    shard.follow("in", [](const Record& record, Transaction& transaction) {
      transaction.append({.topic = "out", .value = std::string(record.value)});
      transaction.advance("in", record.partition, record.offset + 1);
    });
  });
}
