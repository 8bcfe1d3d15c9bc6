// Braid, Apache-2.0.
//
// Ends a backup on this node, and on the others that hold files for it. Held files take disk space even after their
// removal, so a backup that nobody fetches ends by itself.
#pragma once

#include "actors/admin/upkeep/backups.hpp"

namespace braid {

struct Services;

void end_backup(Services& services, const std::string& id);
/// Until then, it reminds the other nodes to keep their files.
void end_backup_when_forgotten(Services& services, const std::string& id);

}  // namespace braid
