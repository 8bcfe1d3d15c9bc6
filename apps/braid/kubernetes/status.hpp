// Braid, Apache-2.0.
//
// How the operator reports: in the status of a custom resource, and in its own log.
#pragma once

#include <ostream>

#include "apps/braid/kubernetes/api.hpp"

namespace braid::cli::kubernetes {

/// The `Ready` condition of a resource. It is true if the reason is `Reconciled`.
struct Readiness {
  std::string reason, message;
};
inline constexpr std::string_view kReconciled = "Reconciled";

/// What the controllers use during one pass.
struct Pass {
  Api& api;
  std::ostream& out;

  void log(const Json& object, const std::string& text) const;
  /// Writes the condition, `observedGeneration` and the further `fields` to the status, if any of them has changed.
  void report(const ObjectType& type, const Json& object, const Readiness& readiness, Json::Object fields) const;
};

}  // namespace braid::cli::kubernetes
