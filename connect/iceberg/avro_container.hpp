// Braid, Apache-2.0.
//
// Avro's object container files.
#pragma once

#include <functional>
#include <map>

#include "config/json.hpp"
#include "model/bytes.hpp"

namespace braid::connect::iceberg {

/// `metadata` must hold "avro.schema", by which each of the records is encoded.
Bytes write_avro_container(std::map<std::string, std::string> metadata, std::span<const std::string> records);

/// Calls `take` with each record, decoded as schemas/avro/decoder.cpp does. Throws Unreadable.
void read_avro_container(const Bytes& file, const std::function<void(const Json&)>& take);

}  // namespace braid::connect::iceberg
