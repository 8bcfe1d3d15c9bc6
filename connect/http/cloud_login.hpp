// Braid, Apache-2.0.
//
// The options with which a connector gets its credentials from a cloud (objects/credentials.hpp).
#pragma once

#include <string>
#include <vector>

#include "connect/http/client.hpp"
#include "objects/credentials.hpp"

namespace braid::connect::http {

/// Adds `credentials.*` behind `own`.
std::vector<Option> with_credential_options(std::vector<Option> own);
/// Adds those, and the options for new objects.
std::vector<Option> with_store_options(std::vector<Option> own);

/// Returns a setting with only the options `credentials.*`.
StoreSetting credential_setting(const Options& options, StoreKind kind);
/// Returns the setting of a connector that writes to an object store.
StoreSetting store_setting(const Options& options);
objects::StoreExtras store_extras(const Options& options);

/// Names the connector's option that does not fit the source of its credentials.
Complaint check_credentials(const StoreSetting& setting);
/// Checks all options that `store_setting` reads, for a store that is reached over HTTP.
Complaint check_store(const Options& options);

}  // namespace braid::connect::http
