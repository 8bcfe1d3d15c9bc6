// Braid, Apache-2.0.
#include "actors/tier/tier_calls.hpp"

#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_FIELDS(objects::ObjectName, &S::folder, &S::topic, &S::partition, &S::first, &S::end, &S::max_timestamp,
             &S::uploaded, &S::index_bytes, &S::chance);
BRAID_FIELDS(objects::PackName, &S::folder, &S::uploaded, &S::table_bytes, &S::chance);
BRAID_FIELDS(objects::PlaceInPack, &S::name, &S::position, &S::bytes);
BRAID_FIELDS(objects::Extent, &S::folder, &S::topic, &S::partition, &S::first, &S::end, &S::max_timestamp, &S::uploaded,
             &S::index_bytes, &S::chance, &S::store, &S::bytes, &S::pack);
template <>
inline constexpr std::optional<objects::SerialName::Kind> last_value<objects::SerialName::Kind> =
    objects::SerialName::Kind::catalog;
BRAID_FIELDS(objects::SerialName, &S::folder, &S::kind, &S::epoch, &S::number);
BRAID_FIELDS(objects::Reference, &S::store, &S::name, &S::object_bytes, &S::position, &S::bytes);
BRAID_FIELDS(objects::Description::Partition, &S::start, &S::inherited);

BRAID_FIELDS(tier::Placed, &S::partition, &S::shard, &S::extent);
BRAID_FIELDS(tier::Acknowledged, );
BRAID_FIELDS(tier::DescribedLog, &S::id, &S::topic, &S::index, &S::partition, &S::has_references);
BRAID_FIELDS(tier::LogsDescribed, &S::logs, &S::is_last);
BRAID_FIELDS(tier::DescribeLogs, &S::first);
BRAID_FIELDS(tier::AheadFlushed, &S::is_flushed, &S::under_way);
BRAID_FIELDS(tier::FlushAhead, &S::mark);
BRAID_FIELDS(tier::NamedExtent, &S::record, &S::extent, &S::is_live);
BRAID_FIELDS(tier::NamedListed, &S::extents);
BRAID_FIELDS(tier::ListNamed, &S::after);
BRAID_FIELDS(tier::UnuploadedFound, &S::logs);
BRAID_FIELDS(tier::FindUnuploaded, &S::first);
BRAID_FIELDS(tier::ReferencesRead, &S::references);
BRAID_FIELDS(tier::ReadReferences, &S::partition, &S::from);
BRAID_FIELDS(tier::PassReferences, &S::partition, &S::end);
BRAID_FIELDS(tier::Hole, &S::first, &S::end);
BRAID_FIELDS(tier::HoleFound, &S::hole);
BRAID_FIELDS(tier::FindHole, &S::name);
BRAID_FIELDS(tier::Relist, &S::extent, &S::is_listed);
BRAID_FIELDS(tier::SetHold, &S::hold, &S::is_on);
BRAID_FIELDS(tier::Inherited, &S::is_taken);
BRAID_FIELDS(tier::Inherit, &S::partition, &S::start, &S::end, &S::extents);
BRAID_FIELDS(tier::DescribedTopics, &S::by_store);
BRAID_FIELDS(tier::FindDescribed, );
BRAID_CALL_FIELDS(tier::TierRequest, &S::request);
BRAID_CALL_FIELDS(tier::TierReply, &S::reply);

BRAID_FIELDS(tier::AskedObject, &S::store, &S::key, &S::is_unwanted);
BRAID_FIELDS(tier::ObjectUse, &S::live_sections, &S::live_bytes, &S::is_busy);
BRAID_FIELDS(tier::ShardClaim, &S::epoch, &S::is_current, &S::holds);
BRAID_CALL_FIELDS(tier::CountObjectUses, &S::objects);
BRAID_CALL_FIELDS(tier::NodeUses, &S::shards, &S::objects);

}  // namespace braid::calls
