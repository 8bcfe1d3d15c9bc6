// Braid, Apache-2.0.
#include "actors/tier/packer.hpp"

#include "actors/tier/ask_tier.hpp"
#include "actors/tier/census.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

/// Of `tier.upload_interval`.
constexpr std::int64_t kDeadForIntervals = 24, kAloneWhenLostMs = 60000;

constexpr std::size_t kCountedAtOnce = 2000;

/// Finds out how much of this node's packs is live in the cluster, so that a moved shard does not make one look
/// wasteful. Returns false if a hold forbids rewriting.
bool count_packs(Archive& archive, std::int64_t now_ms) {
  for (;;) {
    const auto packs = archive.inventory.list_uncounted(now_ms - archive.settings.upload_interval_ms, kCountedAtOnce);
    const Census census = take_census(archive, packs);
    if (census.holds != 0) return false;
    for (std::size_t i = 0; i < packs.size(); ++i) {
      const ObjectUse& use = census.objects[i];
      archive.inventory.note_counted(packs[i], use.is_busy ? UINT64_MAX : use.live_bytes, now_ms);
    }
    if (packs.size() < kCountedAtOnce) return true;
  }
}

/// One new object. Wherever it breaks off each range is live in the old place or in the new one.
class Repacking {
 public:
  explicit Repacking(Archive& archive) : archive_(archive), memory_(archive.loops.front()->budget, true) {}

  /// False when nothing has come of it.
  bool run(const std::vector<Extent>& chosen) {
    for (const Extent& any : chosen) read_object(any);
    if (sections_.size() < 2 && (sections_.empty() || !sections_.front().live.extent.pack)) return false;
    std::ranges::sort(sections_, {},
                      [](const Section& it) { return std::pair(it.live.partition, it.live.extent.end); });
    for (auto first = sections_.begin(), end = first; first != sections_.end(); first = end) {
      while (++end != sections_.end() && continues(end[-1].live, end->live)) continue;
      join({first, end});
    }
    send();
    return true;
  }

 private:
  struct Section {
    Tier::Live live;
    std::vector<Bytes> blocks;
    std::vector<AbortedTransaction> aborted;
  };

  /// One that is lost holds up nobody: readers and checks tell of it.
  void read_object(const Extent& any) {
    memory_.set(2 * read_bytes_ + any.object_bytes());
    const auto whole = archive_.stores.get({any.store}, any.object_key(), 0, any.object_bytes());
    if (!whole && !whole.error().is_lost) needed(whole, any.store);
    const std::size_t before = sections_.size();
    if (whole && read_sections(any, *whole)) return;
    sections_.resize(before);
    log::warning("tier", {{"store", any.store}}, "{} is damaged or gone, and is not merged", any.object_key());
    archive_.inventory.leave_alone(any, now_ms_of(archive_) + kAloneWhenLostMs);
  }

  bool read_sections(const Extent& any, const Bytes& whole) {
    const auto all = any.pack ? read_pack_table(whole.slice(whole.size() - any.pack->name.table_bytes), any.pack->name,
                                                any.store, whole.size())
                              : std::vector{any};
    if (!all) return false;
    for (Tier::Live& live : find_live(*all)) {
      const Bytes bytes = whole.slice(live.extent.position(), live.extent.bytes);
      const auto index = read_index(bytes.slice(bytes.size() - live.extent.index_bytes), live.extent, bytes.size());
      if (!index) return false;
      Section& section = sections_.emplace_back(Section{std::move(live), {}, index->aborted});
      for (const objects::ObjectIndex::Block& block : index->blocks) {
        section.blocks.push_back(Bytes::copy(bytes.view().substr(block.position, block.bytes)));
        if (!read_block(section.blocks.back(), block)) return false;
      }
      read_bytes_ += bytes.size();
    }
    return true;
  }

  std::vector<Tier::Live> find_live(std::span<const Extent> extents) {
    std::vector<Tier::Live> all;
    for (std::size_t done = 0; done < extents.size(); done += Tier::kChangesAtOnce)
      for (std::size_t loop = 0; loop < archive_.loops.size(); ++loop) {
        const auto some = extents.subspan(done, std::min(Tier::kChangesAtOnce, extents.size() - done));
        const auto look = [own = std::vector(some.begin(), some.end())](Tier& tier) { return tier.find_live(own); };
        for (Tier::Live& live : look_at_tier(archive_, loop, look)) all.push_back(std::move(live));
      }
    return all;
  }

  /// An extent expires as a whole, with its newest record. So it must not grow for ever.
  static bool continues(const Tier::Live& before, const Tier::Live& next) {
    const Extent &a = before.extent, &b = next.extent;
    return before.partition == next.partition && a.end == b.first && a.folder == b.folder &&
           a.newest().value / next.span_ms == b.newest().value / next.span_ms;
  }

  void join(std::span<Section> run) {
    Tier::Listing& listing = listings_.emplace_back(Tier::Listing{run.front().live});
    Extent& extent = listing.extent;
    objects::ObjectWriter writer;
    Offset reached = extent.first;
    for (Section& section : run) {
      for (const Bytes& block : std::exchange(section.blocks, {}))
        for (BatchSequence each(block); each.next(); reached = std::max(reached, each.header().next_offset()))
          if (each.header().next_offset() > reached) writer.add(each.header(), each.batch());
      for (const AbortedTransaction& aborted : section.aborted) writer.note_aborted(aborted);
      extent.end = section.live.extent.end;
      extent.uploaded = std::max(extent.uploaded, section.live.extent.uploaded);
      listing.replaced.push_back(section.live.extent);
    }
    errand_.store = extent.store;
    errand_.shares[run.front().live.topic] += writer.bytes();
    pack_.add(extent, std::move(writer));
  }

  void send() {
    const auto [folder, now, chance] = look_at_tier(archive_, 0, [](Tier& tier) {
      return std::tuple(*tier.folder(), tier.loop().wall_clock(), static_cast<std::uint32_t>(tier.loop().random()));
    });
    const objects::PackWriter::Object object = pack_.finish(folder, now, chance);
    for (std::size_t i = 0; i < listings_.size(); ++i) listings_[i].extent = object.extents[i];
    const Placed first = listings_.front();
    const LogServices& services = *archive_.loops.front();
    const auto is_announced = std::make_shared<bool>(false);
    ask_tier(archive_, services.loop_of(first.shard), [first, is_announced](Tier& tier, const Tier::Then& done) {
      tier.announce(first, [is_announced, done](bool is_kept) { *is_announced = is_kept, done(); });
    });
    if (!*is_announced) throw StepFailed("a shard has moved to another node");
    if (const auto put = archive_.stores.put(errand_, first.extent.object_key(), object.parts, true); !put) {
      look_at_tier(archive_, services.loop_of(first.shard), [first](Tier& tier) { return tier.abandon(first), true; });
      needed(put, errand_.store);
    }
    std::vector<std::vector<Tier::Listing>> by_loop(archive_.loops.size());
    for (Tier::Listing& listing : listings_) {
      const std::size_t loop = services.loop_of(listing.shard);
      by_loop[loop].push_back(std::move(listing));
      if (by_loop[loop].size() == Tier::kChangesAtOnce) enlist(loop, std::exchange(by_loop[loop], {}));
    }
    for (std::size_t loop = 0; loop < by_loop.size(); ++loop) enlist(loop, std::move(by_loop[loop]));
    archive_.inventory.note_writing(first.extent, false);
  }

  void enlist(std::size_t loop, std::vector<Tier::Listing> listings) {
    ask_tier(archive_, loop,
             [listings = std::move(listings)](Tier& tier, Tier::Then done) { tier.enlist(listings, std::move(done)); });
  }

  Archive& archive_;
  std::vector<Section> sections_;
  std::vector<Tier::Listing> listings_;
  objects::PackWriter pack_;
  Errand errand_;
  std::uint64_t read_bytes_ = 0;
  BudgetShare memory_;
};

}  // namespace

void Packer::work_if_due(std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (is_working_ || now_ms < not_before_ms_ || archive_.inventory.holds() != 0) return;
  if (now_ms < next_look_ms_ && !archive_.inventory.has_changed()) return;
  is_working_ = true;
  archive_.run(Archive::Work::job, [this] { work(); });
}

void Packer::work() {
  std::int64_t now_ms = 0;
  bool has_chosen = true, has_worked = false;
  try {
    now_ms = now_ms_of(archive_);
    const Inventory::Wishes wishes{look_at_tier(archive_, 0, [](Tier& tier) { return tier.object_bytes(); }),
                                   kDeadForIntervals * archive_.settings.upload_interval_ms};
    const auto chosen =
        count_packs(archive_, now_ms) ? archive_.inventory.choose(wishes, now_ms) : std::vector<Extent>();
    has_chosen = !chosen.empty();
    has_worked = has_chosen && Repacking(archive_).run(chosen);
  } catch (const std::exception& failure) {
    log::debug("tier", "objects cannot be merged now: {}", failure.what());
  }
  const std::lock_guard lock(mutex_);
  is_working_ = false;
  if (has_worked) {
    backoff_.reset();
    next_look_ms_ = 0;
    // By way of a loop, which stands still before the threads end.
    return archive_.loops.front()->loop.post([this, now_ms] { work_if_due(now_ms); });
  }
  next_look_ms_ = has_chosen ? 0 : now_ms + archive_.settings.upload_interval_ms;
  if (has_chosen) not_before_ms_ = now_ms + backoff_.failed(now_ms, static_cast<std::uint64_t>(now_ms));
}

}  // namespace braid::tier
