// Braid, Apache-2.0.
//
// What the records of the topic add up to. Nothing else changes it: a request yields records, and is in force when they
// have been read back. Subjects have their whole names here, with their tenants.
#pragma once

#include <map>
#include <set>

#include "model/usage/ledger.hpp"
#include "schemas/registry/types.hpp"

namespace braid::schemas {

class PayloadReader;

struct Version {
  SchemaId id = 0;
  bool deleted = false;  ///< softly: it is in no list, but its id is still answered
};
using Versions = std::map<VersionNumber, Version>;

struct Entry {
  Content content;
  std::string guid;
  std::set<SubjectVersion> versions;  ///< never none
  /// Of its identity and of its normalized text, once a search has needed them. Only requests that bring a schema
  /// touch these, and those run one at a time.
  mutable std::string digests[2];
  /// While any loop uses it. Only `find_reader` touches this, and those run one at a time too.
  mutable std::weak_ptr<const PayloadReader> reader;
};

class Tables {
 public:
  /// With a ledger, each subject is counted for its tenant.
  explicit Tables(usage::Ledger* ledger = nullptr) : by_tenant_(ledger) {}

  /// False when the record is none that is understood, which changes nothing.
  bool apply(std::string_view key, std::optional<std::string_view> value);

  const std::map<std::string, Versions>& subjects() const { return subjects_; }
  /// None when there is no such subject.
  const Versions& versions(const std::string& subject) const;
  const Version* find(const SubjectVersion& at) const;
  const Entry* find(SchemaId id) const;
  const Entry& entry(const Version& version) const { return entries_.at(version.id); }
  std::vector<SchemaId> ids_of(const std::string& guid) const;
  /// The schemas that have a reference to it.
  const std::set<SchemaId>& referrers(const SubjectVersion& at) const;
  /// Of all that there ever were.
  SchemaId highest_id() const { return highest_id_; }

  /// What is set for a subject, or with an empty name for the registry.
  std::optional<Config> own_config(const std::string& subject) const;
  std::optional<Mode> own_mode(const std::string& subject) const;
  /// What is in force there.
  Config config(const std::string& subject) const;
  Mode mode(const std::string& subject) const;

  /// Of memory, roughly.
  std::size_t bytes() const { return bytes_; }

 private:
  void apply_json(const Json& key, const Json* value);
  void put(const SubjectVersion& at, Version version, Content content);
  void erase(const SubjectVersion& at);
  template <class T>
  void set(std::map<std::string, T>& table, const std::string& subject, std::optional<T> value);

  std::map<std::string, Versions> subjects_;
  std::map<SchemaId, Entry> entries_;
  std::set<std::pair<std::string, SchemaId>> guids_;
  std::map<SubjectVersion, std::set<SchemaId>> referrers_;
  std::map<std::string, Config> configs_;
  std::map<std::string, Mode> modes_;
  SchemaId highest_id_ = 0;
  std::size_t bytes_ = 0;
  usage::NamedMetadata by_tenant_;
};

}  // namespace braid::schemas
