// Braid, Apache-2.0.
//
// One actor of the node measures the volume, the more often the sooner it could be full, and keeps the reserve
// (actors/core/disk_space.hpp). By what is left it sets the node's window (runtime/memory_budget.hpp).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/spelling.hpp"

namespace braid {

struct LogServices;
class Disk;

struct MeasureDisk {};
using DiskWatchActor = Interface<Takes<MeasureDisk>>;

/// `all`: the services of every loop, the first of which has the actor. Not to be called when limits.disk_free_bytes is
/// off.
DiskWatchActor spawn_disk_watch(std::vector<LogServices*> all);

/// For the start, before anything is read: gives up as much of the reserve as it takes to have room to start.
/// `limit`: limits.disk_free_bytes. Blocks.
void make_room_to_start(Disk& disk, const std::string& directory, std::uint64_t limit);

}  // namespace braid

BRAID_MESSAGE(braid::MeasureDisk)
