// Braid, Apache-2.0.
#include "model/common_templates.hpp"

#include "model/bytes.hpp"
#include "model/ids.hpp"

BRAID_COMMON_TEMPLATES(template);
template class std::vector<braid::Bytes>;
template class std::optional<braid::Bytes>;
template class std::vector<braid::NodeId>;
template class std::vector<braid::ShardId>;
template class std::set<braid::NodeId>;
template class std::set<braid::ShardId>;
