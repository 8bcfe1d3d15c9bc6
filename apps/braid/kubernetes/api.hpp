// Braid, Apache-2.0.
//
// The Kubernetes API, as a pod reaches it with its service account. A rejected request is a Failure.
#pragma once

#include "apps/braid/client.hpp"

namespace braid::cli::kubernetes {

inline constexpr std::string_view kApiVersion = "operator.braid/v1alpha1";

/// A kind of object, with the names by which the API knows it.
struct ObjectType {
  std::string_view api_version, kind, plural;
};
inline constexpr ObjectType kPods{"v1", "Pod", "pods"}, kSecrets{"v1", "Secret", "secrets"},
    kServices{"v1", "Service", "services"}, kClaims{"v1", "PersistentVolumeClaim", "persistentvolumeclaims"},
    kStatefulSets{"apps/v1", "StatefulSet", "statefulsets"},
    kBudgets{"policy/v1", "PodDisruptionBudget", "poddisruptionbudgets"},
    kClusters{kApiVersion, "BraidCluster", "braidclusters"};

/// It reads the service account's token once, and the token expires, so an instance is meant for one pass.
class Api {
 public:
  Api();

  const std::string& own_namespace() const { return namespace_; }

  Json::Array list(const ObjectType& type, const std::string& label_selector = {});
  /// Returns null if there is no such object.
  Json get(const ObjectType& type, const std::string& name);
  Json get_node(const std::string& name);
  /// Fails if the object exists. This and `apply` add `apiVersion` and `kind`.
  Json create(const ObjectType& type, const Json& object);
  /// Creates or updates the object by server-side apply.
  Json apply(const ObjectType& type, const Json& object);
  /// Sends a merge patch. `name` may end in a subresource, such as `/status`.
  Json patch(const ObjectType& type, const std::string& name, const Json& changes);
  /// Deletes exactly this object, and not a successor with its name. An object that is gone already is no error.
  void remove(const ObjectType& type, const Json& object, std::string_view propagation = "Background");
  /// Returns false if the pod's disruption budget does not allow it now.
  bool evict(const Json& pod);

 private:
  std::string path_of(const ObjectType& type, const std::string& name = {}) const;

  AdminClient client_;
  std::string namespace_;
};

/// Follows a dotted path of members. Returns null if one is missing.
const Json& field(const Json& object, std::string_view path);
/// Returns an empty text unless the field is a string.
std::string text_at(const Json& object, std::string_view path);
std::string name_of(const Json& object);
bool is_terminating(const Json& object);
/// Returns the object's condition of that type, or null.
const Json& condition_of(const Json& object, std::string_view type);

/// Returns the `ownerReferences` that make Kubernetes delete an object together with `owner`.
Json owned_by(const Json& owner);
bool is_owned_by(const Json& object, const Json& owner);
/// Returns an empty text if the Secret lacks the key.
std::string secret_value(const Json& secret, std::string_view key);

}  // namespace braid::cli::kubernetes
