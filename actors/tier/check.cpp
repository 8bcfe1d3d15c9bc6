// Braid, Apache-2.0.
//
// `braid storage check`: the manifests against the stores' lists, while all goes on. The manifests are read before and
// behind the lists, and only what both readings agree on counts.
#include "actors/tier/ask_tier.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

constexpr std::size_t kFindingsShown = 1000;

/// Store and key.
using Address = std::pair<std::string, std::string>;

std::map<Address, Tier::Named> read_manifests(Archive& archive) {
  std::map<Address, Tier::Named> all;
  const LogServices& first = *archive.loops.front();
  for (ShardId shard{0}; shard.value < first.shard_homes.size(); ++shard.value)
    for (std::string after;;) {
      const auto some =
          look_at_tier(archive, first.loop_of(shard), [=](Tier& tier) { return tier.list_named(shard, after); });
      if (some.empty()) break;
      for (const Tier::Named& named : some) all.emplace(Address{named.extent.store, key_of(named.extent)}, named);
      after = some.back().record;
    }
  return all;
}

class Check {
 public:
  Check(Archive& archive, bool mends) : archive_(archive), mends_(mends) {}

  Json run() {
    const auto folder = look_at_tier(archive_, 0, [](Tier& tier) { return tier.folder(); });
    if (folder) compare(*folder);
    return Json::Object{
        {"objects", objects_}, {"bytes", bytes_}, {"found", found_}, {"mended", mends_}, {"findings", findings_}};
  }

 private:
  void compare(const objects::Folder& own) {
    const auto before = read_manifests(archive_);
    std::set<std::pair<std::string, objects::Folder>> folders;
    for (const std::string& store : archive_.stores.names()) folders.emplace(store, own);
    for (const auto& [address, named] : before) folders.emplace(address.first, named.extent.folder);
    std::map<Address, std::uint64_t> listed;
    for (const auto& [store, folder] : folders)
      for (const objects::ListedObject& object :
           needed(archive_.stores.list(store, objects::hex_of(folder) + "/"), store))
        listed[{store, object.key}] = object.bytes;
    // A deposed leader would take its successor's objects for strays.
    ask_tier(archive_, archive_.loops.front()->loop_of(ShardId{0}),
             [](Tier& tier, Tier::Then done) { tier.confirm_term(ShardId{0}, std::move(done)); });
    const auto behind = read_manifests(archive_);
    for (const auto& [address, named] : behind) {
      if (!named.is_live || !before.contains(address) || !before.at(address).is_live) continue;
      const auto there = listed.find(address);
      if (there == listed.end() || there->second != named.extent.bytes) give_up(named.extent, there != listed.end());
      ++objects_;
      bytes_ += static_cast<std::int64_t>(named.extent.bytes);
    }
    // In whichever store: two may be one place.
    std::set<std::string_view> named;
    for (const auto* reading : {&before, &behind})
      for (const auto& each : *reading) named.insert(each.first.second);
    for (const auto& [address, bytes] : listed) {
      std::string_view key = address.second;
      if (key.ends_with(objects::kUnfinished)) key.remove_suffix(objects::kUnfinished.size());
      if (!named.insert(key).second) continue;
      if (const auto name = objects::parse_object_key(key))
        judge_unnamed({*name, address.first, bytes}, key == address.second, name->folder == own);
      if (const auto name = objects::parse_serial_key(key); name && name->folder == own)
        judge_serial(address.first, *name);
    }
  }

  /// This node leads, so a later epoch is of what went on behind the backup that it was restored from. A restore from
  /// the store would take it for the newest.
  void judge_serial(const std::string& store, const objects::SerialName& name) {
    if (name.epoch <= archive_.loops.front()->start_epoch) return;
    note({{}, store}, "stray", "delete it", key_of(name));
    if (mends_) needed(archive_.stores.remove({store}, key_of(name)), store);
  }

  void give_up(const Extent& extent, bool is_there) {
    note(extent, is_there ? "wrong_size" : "missing", "give its records up, unless the disks have them",
         key_of(extent));
    if (!mends_) return;
    if (is_there) needed(archive_.stores.remove({extent.store}, key_of(extent)), extent.store);
    relist(extent, false);
  }

  /// In the folder of a cluster that this one was restored from, nothing is a stray: it may be another heir's.
  void judge_unnamed(const Extent& extent, bool is_whole, bool is_own) {
    auto hole = is_whole && extent.bytes >= extent.index_bytes ? find_hole(extent) : std::nullopt;
    if (!hole && !is_own) return;
    note(extent, hole ? "unlisted" : "stray", hole ? "put it back into the log" : "delete it", key_of(extent));
    if (!mends_) return;
    for (; hole; hole = find_hole(extent)) {
      const PartRef index = fetch({extent, {}});
      if (hole->end == extent.end) return relist(extent, true);
      relist(cut(extent, index->index, *hole), true);
    }
    if (is_own) needed(archive_.stores.remove({extent.store}, key_of(extent)), extent.store);
  }

  std::optional<Tier::Hole> find_hole(const Extent& extent) {
    const auto loop = find_loop_of(archive_, extent);
    return loop ? look_at_tier(archive_, *loop, [extent](Tier& tier) { return tier.find_hole(extent); }) : std::nullopt;
  }

  PartRef fetch(const PartWish& wish) {
    PartRef part = archive_.cache.fetch(wish);
    if (!part) throw StepFailed(key_of(wish.extent) + " cannot be read, and stays as it is");
    return part;
  }

  /// A new object with no more than the hole. Since a backup was restored, the log may have other records behind it.
  Extent cut(const Extent& whole, const objects::ObjectIndex& index, Tier::Hole hole) {
    Extent piece = whole;
    piece.first = hole.first;
    piece.end = hole.end;
    objects::ObjectWriter writer;
    for (const objects::ObjectIndex::Block& block : index.blocks) {
      if (block.end <= hole.first) continue;
      const PartRef part = fetch({whole, {}, false, block});
      for (BatchSequence each(part->bytes); each.next();)
        if (const Offset end = each.header().next_offset(); end > hole.first && end <= hole.end)
          writer.add(each.header(), each.batch());
      if (block.end >= hole.end) break;
    }
    for (const AbortedTransaction& aborted : index.aborted) writer.note_aborted(aborted);
    const std::vector<Bytes> parts = writer.finish(piece);
    piece.bytes = writer.bytes() + piece.index_bytes;
    needed(archive_.stores.put({piece.store}, key_of(piece), parts, true), piece.store);
    return piece;
  }

  void relist(const Extent& extent, bool is_listed) {
    if (const auto loop = find_loop_of(archive_, extent))
      ask_tier(archive_, *loop, [=](Tier& tier, Tier::Then done) { tier.relist(extent, is_listed, std::move(done)); });
  }

  void note(const Extent& extent, const char* problem, const char* remedy, const std::string& key) {
    if (mends_) log::warning("tier", {{"store", extent.store}}, "{} is {}; a check is to {}", key, problem, remedy);
    ++found_;
    if (findings_.size() == kFindingsShown) return;
    const TopicRef topic =
        look_at_tier(archive_, 0, [id = extent.topic](Tier& tier) { return tier.services.directory.find(id); });
    findings_.push_back(Json::Object{{"problem", problem},
                                     {"topic", topic ? topic->name : ""},
                                     {"partition", extent.partition.value},
                                     {"first", extent.first.value},
                                     {"end", extent.end.value},
                                     {"remedy", remedy},
                                     {"store", extent.store},
                                     {"key", key}});
  }

  Archive& archive_;
  const bool mends_;
  std::int64_t objects_ = 0, bytes_ = 0, found_ = 0;
  Json::Array findings_;
};

}  // namespace

Report Archive::check(bool mends) try { return Check(*this, mends).run(); } catch (const std::exception& failure) {
  return Unexpected{std::string(failure.what())};
}

}  // namespace braid::tier
