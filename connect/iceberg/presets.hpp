// Braid, Apache-2.0.
#pragma once

#include "config/json.hpp"
#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> iceberg_presets();

namespace iceberg {

const Driver& table_driver();

/// Returns {"topics": [...], "table": LoadTableResult} with the topics that have rows in the table, and the table as
/// Iceberg's REST catalog describes it. Null if the table does not exist yet. It changes nothing.
Json load_table(const Task& task);
/// Deletes the table's metadata, and all files that Braid wrote for it.
void purge_table(const Task& task);

}  // namespace iceberg
}  // namespace braid::connect
