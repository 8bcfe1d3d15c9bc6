// Braid, Apache-2.0.
//
// `braid storage check`: the manifests against the stores' lists, while all goes on. The manifests are read before and
// behind the lists, and only what both readings agree on counts.
#include "actors/tier/ask_tier.hpp"
#include "actors/tier/census.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

constexpr std::size_t kFindingsShown = 1000;

/// Store and key.
using Address = std::pair<std::string, std::string>;

struct NamedObject {
  Extent any;
  std::vector<Extent> live = {};
  std::uint64_t live_bytes = 0;
};
using Manifests = std::map<Address, NamedObject>;

/// What logs make of an object that no manifest has.
enum class Use : std::uint8_t { none, copied, in_place };

Manifests read_manifests(Archive& archive) {
  Manifests all;
  for (const ShardId shard : all_shards(archive))
    for (std::string after;;) {
      const std::vector<NamedExtent> some = ask_shard(archive, shard, ListNamed{after}).extents;
      if (some.empty()) break;
      for (const auto& [record, extent, is_live] : some) {
        NamedObject& object = all.try_emplace({extent.store, extent.object_key()}, NamedObject{extent}).first->second;
        if (is_live) object.live.push_back(extent), object.live_bytes += extent.bytes;
      }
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
    const Manifests before = read_manifests(archive_);
    std::set<std::pair<std::string, objects::Folder>> folders;
    for (const std::string& store : archive_.stores.names()) folders.emplace(store, own);
    for (const auto& [address, named] : before) folders.emplace(address.first, named.any.object_folder());
    std::map<Address, std::uint64_t> listed;
    for (const auto& [store, folder] : folders)
      for (const objects::ListedObject& object :
           needed(archive_.stores.list(store, objects::hex_of(folder) + "/"), store))
        listed[{store, object.key}] = object.bytes;
    // A deposed leader would not know its successor's objects, which would then be taken for strays.
    description_epoch_ = confirm_leaders(archive_).front().epoch;
    ahead_epoch_ = look_at_tier(archive_, 0, [](Tier& tier) { return tier.ahead_epoch(); });
    const unsigned holds = take_census(archive_).holds;
    const Manifests behind = read_manifests(archive_);
    judge_references();
    std::vector<Extent> partly_live;
    for (const auto& [address, named] : behind) {
      if (named.live.empty() || !before.contains(address) || before.at(address).live.empty()) continue;
      const auto there = listed.find(address);
      if (there == listed.end() || there->second != named.any.object_bytes())
        give_up(named, there != listed.end());
      else if (named.any.pack && named.live_bytes + named.any.pack->name.table_bytes < there->second)
        partly_live.push_back(named.any);
      ++objects_;
      bytes_ += static_cast<std::int64_t>(named.any.object_bytes());
    }
    for (const Extent& any : partly_live) put_back(sections_of(any.store, any.pack->name, any.pack->bytes), true);
    // In whichever store: two may be one place.
    std::set<std::string_view> named;
    for (const auto* reading : {&before, &behind})
      for (const auto& [address, object] : *reading)
        if (!object.live.empty() || !(holds & kDamaged)) named.insert(address.second);
    for (const auto& [address, bytes] : listed) {
      std::string_view key = address.second;
      if (key.ends_with(objects::kUnfinished)) key.remove_suffix(objects::kUnfinished.size());
      if (!named.insert(key).second) continue;
      // What is on its way is only looked at for what a damaged manifest may have lost.
      const Address whole{address.first, std::string(key)};
      const bool is_loose = before.contains(whole) || behind.contains(whole), is_whole = whole == address;
      if (const auto name = objects::parse_object_key(key))
        judge_unnamed(whole, {{*name, address.first, bytes}}, is_whole && bytes >= name->index_bytes,
                      name->folder == own && !is_loose);
      if (const auto name = objects::parse_pack_key(key))
        judge_unnamed(whole, is_whole ? sections_of(address.first, *name, bytes) : std::vector<Extent>(), is_whole,
                      name->folder == own && !is_loose);
      if (const auto name = objects::parse_serial_key(key); name && name->folder == own)
        judge_serial(address.first, *name);
    }
    for (const HoldText& text : kHoldTexts) {
      if (!(holds & text.hold)) continue;
      note({}, text.problem, text.remedy, "");
      if (mends_) set_hold(archive_, text.hold, false);
    }
  }

  std::vector<Extent> sections_of(const std::string& store, const objects::PackName& name, std::uint64_t bytes) {
    return fetch_pack_table(archive_, store, name, bytes).value_or(std::vector<Extent>());
  }

  /// Uploads stop before a reference to an object that is gone.
  void judge_references() {
    for (const ShardId shard : all_shards(archive_))
      for (PartitionId next{0};;) {
        const std::vector<Placed> some = ask_shard(archive_, shard, FindUnuploaded{next}).logs;
        if (some.empty()) break;
        for (const Placed& log : some) judge_references(shard, log);
        next = PartitionId{some.back().partition.value + 1};
      }
  }

  void judge_references(ShardId shard, Placed log) {
    std::string key;
    for (bool goes_on = true; goes_on;) {
      const auto references = ask_shard(archive_, shard, ReadReferences{log.partition, log.extent.end}).references;
      goes_on = !references.empty();
      for (const auto& [end, reference] : references) {
        if (!(goes_on = is_gone(reference))) break;
        log.extent.end = end;
        log.extent.store = reference.store;
        key = key_of(reference.name);
      }
    }
    if (key.empty()) return;
    // Else the object has gone because it was needed no more.
    const auto now = ask_shard(archive_, shard, FindUnuploaded{log.partition}).logs;
    if (now.empty() || now.front().partition != log.partition || now.front().extent.first != log.extent.first) return;
    note(log.extent, "missing", "give its records up, unless another object has them", key);
    if (mends_) ask_shard(archive_, shard, PassReferences{log.partition, log.extent.end});
  }

  bool is_gone(const objects::Reference& reference) {
    if (const auto known = is_gone_.find(reference.name); known != is_gone_.end()) return known->second;
    const auto end = archive_.stores.get({reference.store}, key_of(reference.name), reference.object_bytes - 1, 1);
    if (!end && !end.error().is_lost) needed(end, reference.store);
    return is_gone_[reference.name] = !end;
  }

  /// The catalog was read after the list, so a later epoch is of what went on after the state that it was copied from,
  /// by hand or by a second restore of one backup. A restore from the store would take it for the newest.
  void judge_serial(const std::string& store, const objects::SerialName& name) {
    if (name.epoch <= (name.kind == objects::SerialName::Kind::ahead ? ahead_epoch_ : description_epoch_)) return;
    note({{}, store}, "stray", "delete it", key_of(name));
    if (mends_) needed(archive_.stores.remove({store}, key_of(name)), store);
  }

  void give_up(const NamedObject& object, bool is_there) {
    const std::string key = object.any.object_key();
    for (const Extent& extent : object.live)
      note(extent, is_there ? "wrong_size" : "missing", "give its records up, unless the disks have them", key);
    if (!mends_) return;
    if (is_there) needed(archive_.stores.remove({object.any.store}, key), object.any.store);
    for (const Extent& extent : object.live) relist(extent, false);
  }

  /// In the folder of a cluster that this one was restored from, nothing is a stray: it may be another heir's.
  void judge_unnamed(const Address& address, const std::vector<Extent>& extents, bool is_whole, bool may_go) {
    if (is_whole && extents.empty())
      return note({{}, address.first}, "unreadable", "leave it: a log may need it", address.second);
    // What else is in it may be of after a backup, and a restore would take it for this log's.
    const bool is_all_needed = is_whole && std::ranges::all_of(extents, [this](const Extent& extent) {
                                 const auto hole = find_hole(extent);
                                 return hole && hole->end == extent.end;
                               });
    const Use use = is_whole ? put_back(extents, is_all_needed || !may_go) : Use::none;
    if (!may_go || use == Use::in_place) return;
    if (use == Use::none)
      note(extents.size() == 1 ? extents.front() : Extent{{}, address.first}, "stray", "delete it", address.second);
    if (mends_) needed(archive_.stores.remove({address.first}, address.second), address.first);
  }

  /// Those that logs need and do not have.
  Use put_back(const std::vector<Extent>& extents, bool may_stay) {
    Use use = Use::none;
    for (const Extent& extent : extents) {
      auto hole = find_hole(extent);
      if (!hole) continue;
      note(extent, "unlisted", "put it back into the log", extent.object_key());
      use = std::max(use, Use::copied);
      for (; mends_ && hole; hole = find_hole(extent)) {
        const PartRef index = fetch({extent, {}});
        const bool stays = may_stay && hole->end == extent.end;
        relist(stays ? extent : cut(extent, index->index, *hole), true);
        if (stays) use = Use::in_place;
      }
    }
    return use;
  }

  std::optional<Hole> find_hole(const Extent& extent) {
    const auto shard = find_shard_of(archive_, extent);
    return shard ? ask_shard(archive_, *shard, FindHole{extent}).hole : std::nullopt;
  }

  PartRef fetch(const PartWish& wish) {
    PartRef part = archive_.cache.fetch(wish);
    if (!part) throw StepFailed(wish.extent.object_key() + " cannot be read, and stays as it is");
    return part;
  }

  /// A new object with no more than the hole. Since a backup was restored, the log may have other records behind it.
  Extent cut(const Extent& whole, const objects::ObjectIndex& index, Hole hole) {
    Extent piece = whole;
    piece.pack.reset();
    piece.first = hole.first;
    piece.end = hole.end;
    // An earlier check may have spent the key (Stores::put).
    piece.chance =
        static_cast<std::uint32_t>(look_at_tier(archive_, 0, [](Tier& tier) { return tier.loop().random(); }));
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
    if (const auto shard = find_shard_of(archive_, extent)) ask_shard(archive_, *shard, Relist{extent, is_listed});
  }

  void note(const Extent& extent, const char* problem, const char* remedy, const std::string& key) {
    if (mends_) log::warning("tier", {{"store", extent.store}}, "{} is {}; repair: {}", key, problem, remedy);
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
  LeaderEpoch description_epoch_{0}, ahead_epoch_{0};
  std::int64_t objects_ = 0, bytes_ = 0, found_ = 0;
  Json::Array findings_;
  std::map<objects::SerialName, bool> is_gone_;
};

}  // namespace

Report Archive::check(bool mends) try { return Check(*this, mends).run(); } catch (const std::exception& failure) {
  return Unexpected{std::string(failure.what())};
}

}  // namespace braid::tier
