// Braid, Apache-2.0.
//
// Copies "in" to "out" with `follow`. But a start that finds two records done takes the next ones by hand, and so moves
// the position as a node of an earlier version does, with nothing beside it.
#include <braid/extension.hpp>

using namespace braid::ext;

BRAID_EXTENSION(fickle, Definition& it) {
  it.at_each_shard(1, [](Shard& shard) {
    if (shard.position("in", 0) != 2)
      return shard.follow("in", [](const Record& record, Transaction& transaction) {
        transaction.append({.topic = "out", .value = std::string(record.value)});
      });
    shard.read("in", 0, 2, [&shard](const Status& status, std::span<const Record> records, std::int64_t next) {
      if (!status) return;
      shard.commit([value = std::string(records.front().value), next](Transaction& transaction) {
        transaction.append({.topic = "out", .value = value});
        transaction.advance("in", 0, next);
      });
    });
  });
}
