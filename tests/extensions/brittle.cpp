// Braid, Apache-2.0.
//
// An extension without actors that sums the numbers of the topic `readings`, and throws at anything else.
#include <braid/extension.hpp>
#include <stdexcept>

using namespace braid::ext;

BRAID_EXTENSION(brittle, Definition& it) {
  // The test of reloading changes this text in a copy of the library.
  const std::string mark = "first edition " + it.text("mark", "plain", "It is part of each answer.");
  it.on_each_loop([mark](Host& host) {
    host.before_store([mark](Message& message) {
      message.set_header("mark", mark);
      return Verdict::pass;
    });
  });
  it.at_each_shard(1, [mark](Shard& shard) {
    shard.follow("readings", [](const Record& record, Transaction& transaction) {
      transaction.append({.topic = "seen", .value = std::string(record.value.substr(0, 100))});
      const double sum = std::stod(transaction.get("sum").value_or("0")) + std::stod(std::string(record.value));
      transaction.put("sum", std::to_string(static_cast<int>(sum)));
    });
    shard.on_request([&shard, mark](const Request& request, const auto& respond) {
      respond({.body = mark + ' ' + (shard.state().contains("sum") ? shard.state().at("sum") : "0")});
      if (request.path == "/throw")
        shard.commit([](Transaction& transaction) {
          transaction.put("sum", "1000");
          throw std::runtime_error("as it was told");
        });
    });
  });
}
