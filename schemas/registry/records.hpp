// Braid, Apache-2.0.
//
// The records of the topic, as Confluent's registry writes and reads them: key and value are JSON, and the key says
// what the record is about, so that compaction keeps the last word on each thing.
#pragma once

#include "schemas/registry/types.hpp"

namespace braid::schemas {

struct Record {
  std::string key;
  std::optional<std::string> value;  ///< nothing: the key goes
};

Record version_record(const SubjectVersion& at, SchemaId id, const Content& content, bool deleted);
Record version_tombstone(const SubjectVersion& at);
/// Its versions up to this one are deleted softly; nothing takes the record back, but not what it did.
Record deleted_subject_record(const std::string& subject, std::optional<VersionNumber> up_to);
/// In these two an empty subject is the whole registry.
Record config_record(const std::string& subject, const std::optional<Config>& config);
Record mode_record(const std::string& subject, std::optional<Mode> mode);
/// Clients remember ids, so none is given out twice, even when compaction has taken all that had it. This is our own,
/// under the key that Confluent passes over.
Record highest_id_record(SchemaId id);

}  // namespace braid::schemas
