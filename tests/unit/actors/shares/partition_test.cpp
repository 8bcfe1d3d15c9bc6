// Braid, Apache-2.0.
//
// A share partition beside a plain model of it: a state for each offset.
#include <random>

#include "actors/groups/shares/share_partition.hpp"
#include "model/batch_builder.hpp"
#include "persistence/compaction/batch_merge.hpp"
#include "persistence/compaction/batch_rewrite.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

namespace {

using kafka::ErrorCode;

Bytes batch_from(std::int64_t base, std::size_t records) {
  Bytes batch = make_batch(std::vector<std::string>(records, "v"));
  stamp_batch(batch, Offset{base}, LeaderEpoch{0});
  return batch;
}

std::vector<AcquiredRun> take(SharePartition& partition, const std::vector<Bytes>& log, RecordsWanted wanted,
                              const ShareRules& rules = {}, SharePartition::Holder holder = 1,
                              std::int64_t now_ms = 0) {
  RecordsShared::Partition got;
  partition.acquire(Offset{0}, log, {}, holder, rules, now_ms, wanted, got);
  return got.acquired;
}

std::vector<AcquiredRun> one_run(std::int64_t first, std::int64_t behind, std::uint16_t delivery = 1) {
  return {{Offset{first}, Offset{behind}, delivery}};
}

ErrorCode say(SharePartition& partition, Verdict verdict, std::int64_t first, std::int64_t behind) {
  const VerdictRun run{Offset{first}, Offset{behind}, verdict};
  return partition.settle(1, {&run, 1}, {}, 0);
}

}  // namespace

TEST_CASE("a share fetch takes whole batches, or the very number, within its bytes and the window") {
  const std::vector log{batch_from(0, 10), batch_from(10, 10), batch_from(20, 10), batch_from(30, 5000)};
  SharePartition partition(Offset{0});
  CHECK(take(partition, log, {3, 1000}) == one_run(0, 10));
  CHECK(take(partition, log, {3, 1000, true}) == one_run(10, 13));
  CHECK(take(partition, log, {500, 1}) == one_run(13, 20));
  CHECK(take(partition, log, {500, 1 << 20}) == one_run(20, 2000));
  CHECK(!partition.wanted({}));
  CHECK(say(partition, Verdict::accept, 1, 2000) == ErrorCode::none);
  CHECK(!partition.wanted({}));
  CHECK(SharePartition::finished_in(partition.encode_window()) == 1999);
  CHECK(say(partition, Verdict::reject, 0, 1) == ErrorCode::none);
  CHECK(partition.wanted({}) == Offset{2000});
}

TEST_CASE("records that keep coming back come in ever smaller numbers, and the last time alone") {
  const std::vector log{batch_from(0, 8)};
  SharePartition partition(Offset{0});
  for (const auto& [delivery, behind] : std::map<std::uint16_t, int>{{1, 8}, {2, 8}, {3, 8}, {4, 4}, {5, 1}}) {
    CHECK(take(partition, log, {500, 1 << 20}) == one_run(0, behind, delivery));
    partition.release(1, {});
  }
  CHECK(partition.first() == Offset{1});
}

TEST_CASE("deliveries that are withdrawn do not count, and leave the locks of others alone") {
  const std::vector log{batch_from(0, 4), batch_from(4, 4)};
  SharePartition partition(Offset{0});
  CHECK(take(partition, log, {4, 1 << 20}, {}, 2) == one_run(0, 4));
  for (int round = 0; round < 10; ++round) {
    CHECK(take(partition, log, {500, 1 << 20}) == one_run(4, 8));
    partition.withdraw(1);
  }
  CHECK(partition.held_by(1) == 0);
  CHECK(partition.held_by(2) == 4);
}

TEST_CASE("a share partition passes over a gap of any length at once, and forgets what the log has lost") {
  const std::vector log{batch_from(0, 1), batch_from(1ll << 50, 10)};
  SharePartition partition(Offset{0});
  CHECK(take(partition, log, {500, 1 << 20}) == one_run(0, 1));
  CHECK(say(partition, Verdict::accept, 0, 1) == ErrorCode::none);
  const std::int64_t far = 1ll << 50;
  CHECK(take(partition, log, {500, 1 << 20}) == one_run(far, far + 10));
  CHECK(say(partition, Verdict::accept, far + 2, far + 10) == ErrorCode::none);
  SharePartition restarted(partition.first(), partition.encode_window(), Offset{far + 5});
  CHECK(take(restarted, log, {500, 1 << 20}) ==
        std::vector<AcquiredRun>{{Offset{far}, Offset{far + 2}}, {Offset{far + 5}, Offset{far + 10}}});
}

TEST_CASE("a share fetch gets no piece of a compacted batch that has no record in it") {
  // Of the offsets 0 to 99 are left 0 and 60.
  BatchBuilder builder;
  for (int i = 0; i < 2; ++i) builder.add(Timestamp{0}, std::nullopt, "v");
  Bytes sparse = builder.finish();
  BatchHeader header = *read_batch_header(sparse);
  header.last_offset_delta = 99;
  sparse.stamp()[sparse.size() - 5] = 2 * 60;  // the last record's offset, in zigzag
  write_batch_header(sparse.stamp(), header);
  const std::vector log{sparse, batch_from(100, 10)};
  const bool by_number = GENERATE(false, true);
  const ShareRules rules{.window = by_number ? 2000 : 10};
  SharePartition partition(Offset{0});
  std::vector<std::int64_t> begins;
  for (int i = 0; i < 20; ++i)
    for (const AcquiredRun& run : take(partition, log, {10, 1 << 20, by_number}, rules)) {
      begins.push_back(run.first.value);
      CHECK(say(partition, Verdict::accept, run.first.value, run.behind.value) == ErrorCode::none);
    }
  CHECK(begins == std::vector<std::int64_t>{0, 60, 100});
  CHECK(partition.first() == Offset{110});
}

TEST_CASE("a share fetch passes over the gaps of the largest batch that compaction merges") {
  constexpr std::int64_t far = 2'000'000'000;
  std::vector<Bytes> survivors;
  for (const std::int64_t offset : {std::int64_t{0}, far}) {
    const Bytes plain = make_batch({std::string(compaction::MergeLimits{}.inflated_bytes / 2 - 100, 'v')});
    BatchHeader header = *read_batch_header(plain);
    header.base_offset = Offset{offset};
    header.attributes |= static_cast<std::int16_t>(Compression::zstd);
    survivors.push_back(*compaction::close_batch(header, plain.view().substr(kBatchHeaderBytes)));
  }
  SharePartition partition(Offset{1});
  const std::vector log{compaction::merge_batches(survivors, {}).value()};
  CHECK(take(partition, log, {500, 1 << 20}).empty());
  CHECK(take(partition, log, {500, 1 << 20}) == one_run(far, far + 1));
}

TEST_CASE("a share partition does what its model does") {
  struct Record {
    bool is_finished = true;
    std::uint64_t holder = 0;
    std::int64_t until_ms = 0;
    int returns = 0;
  };
  std::mt19937_64 random(test_seed());
  const auto below = [&](std::int64_t n) {
    return static_cast<std::int64_t>(random() % static_cast<std::uint64_t>(n));
  };
  const ShareRules rules{100, 1 + below(6), 1 + below(3000)};
  std::vector<Bytes> log;
  std::vector<Record> model;
  while (model.size() < 20000) {
    if (below(10) == 0) model.resize(model.size() + static_cast<std::size_t>(below(1500)));
    const auto records = static_cast<std::size_t>(1 + below(200));
    log.push_back(batch_from(std::ssize(model), records));
    model.resize(model.size() + records, {false});
  }
  const auto at = [&](std::int64_t offset) -> Record& { return model.at(static_cast<std::size_t>(offset)); };
  const auto unlock = [&](Record& record, bool finished) {
    record.holder = 0;
    record.is_finished = finished || ++record.returns >= rules.delivery_limit;
  };
  std::optional<SharePartition> partition(Offset{0});
  for (std::int64_t now_ms = 0; partition->first().value < std::ssize(model); ++now_ms) {
    REQUIRE(now_ms < 2'000'000);
    const auto holder = static_cast<std::uint64_t>(1 + below(3));
    const std::int64_t first = partition->first().value, behind = std::min(first + rules.window, std::ssize(model));
    const std::int64_t dice = below(200);
    bool agrees = true;
    for (const AcquiredRun& run :
         take(*partition, log, {1 + below(300), 1 << 20, below(2) == 0}, rules, holder, now_ms))
      for (std::int64_t offset = run.first.value; offset < run.behind.value; ++offset) {
        Record& record = at(offset);
        agrees = agrees && !record.is_finished && record.holder == 0 && run.delivery == record.returns + 1 &&
                 offset < partition->first().value + rules.window;
        record.holder = holder;
        record.until_ms = now_ms + rules.lock_ms;
      }
    // Some of what it holds, and now and then one that it does not.
    std::vector<VerdictRun> verdicts;
    bool is_wrong = false;
    for (std::int64_t offset = partition->first().value; offset < behind; ++offset) {
      if (at(offset).holder == holder ? below(3) == 0 : dice != 0 || is_wrong) continue;
      is_wrong = is_wrong || at(offset).holder != holder;
      verdicts.push_back({Offset{offset}, Offset{offset + 1}, static_cast<Verdict>(below(5))});
    }
    REQUIRE((partition->settle(holder, verdicts, rules, now_ms) == ErrorCode::none) == !is_wrong);
    for (const VerdictRun& run : is_wrong ? std::vector<VerdictRun>() : verdicts)
      run.verdict == Verdict::renew ? void(at(run.first.value).until_ms = now_ms + rules.lock_ms)
                                    : unlock(at(run.first.value), run.verdict != Verdict::release);
    if (dice == 1) partition->release(holder, rules);
    if (dice < 10) now_ms += 10 * dice;
    partition->expire(now_ms, rules);
    std::size_t held = 0;
    for (std::int64_t offset = first; offset < std::min(behind + 5000, std::ssize(model)); ++offset) {
      Record& record = at(offset);
      if (record.holder != 0 && (record.until_ms <= now_ms || (dice == 1 && record.holder == holder)))
        unlock(record, false);
      held += record.holder == holder;
      agrees = agrees && (offset >= partition->first().value || record.is_finished);
    }
    REQUIRE(agrees);
    REQUIRE(partition->held_by(holder) == held);
    if (dice != 2) continue;
    partition = SharePartition(partition->first(), partition->encode_window());
    for (Record& record : model) record.holder = 0;
  }
  CHECK(std::ranges::all_of(model, &Record::is_finished));
}

}  // namespace braid::test
