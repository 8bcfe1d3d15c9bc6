// Braid, Apache-2.0.
//
// The links that are defined on this cluster. The extension's shard 0 stores their definitions and runs them.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "actors/links/edge_link.hpp"

namespace braid::links {

inline constexpr const char* kLinksPath = "/links";
inline constexpr std::size_t kMaxLinks = 64;

enum class LinkAction : std::uint8_t { list, describe, create, replace, check, pause, resume, remove };

/// The body of a request to `kLinksPath`. `definition` is only for create, replace and check.
std::string link_request(LinkAction action, const std::string& name, const Json& definition = {});

class LinkTable {
 public:
  using Respond = std::function<void(ext::Response)>;

  LinkTable(ext::Shard& shard, ExtensionInstance& instance, Connector& connector);

  void take_request(const Json& request, const Respond& respond);

 private:
  /// Returns the definition with its secrets, or null.
  Json stored_definition(const std::string& name) const;
  Json describe(const std::string& name) const;
  /// Returns `given` with its name, and with the stored secrets where it omits them.
  Json completed(const std::string& name, const Json& given) const;
  void validate(LinkAction action, const std::string& name, const Json& given, const Respond& respond);
  std::optional<ext::Response> find_conflict(LinkAction action, const Definition& link) const;
  void create_sources(const Definition& link, std::size_t next, const std::function<void(const std::string&)>& done);
  void put(LinkAction action, const std::string& name, const Json& definition, const Respond& respond);
  void remove(const std::string& name, const Respond& respond);

  ext::Shard& shard_;
  ExtensionInstance& instance_;
  kafka::Access topics_;
  const EdgeLink::Surroundings surroundings_;
  std::map<std::string, EdgeLink> links_;
};

}  // namespace braid::links
