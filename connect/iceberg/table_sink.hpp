// Braid, Apache-2.0.
#pragma once

#include "connect/formats/record.hpp"

namespace braid::connect::iceberg {

std::unique_ptr<Sink> open_table_sink(const Task& task);
/// Checks the options `columns`, `partition` and `partition_column`.
Complaint check_columns(const Options& options);

/// The name of a position's table property continues with "CONNECTOR/TOPIC/PARTITION".
inline constexpr std::string_view kPositionProperty = "braid.position.";

}  // namespace braid::connect::iceberg
