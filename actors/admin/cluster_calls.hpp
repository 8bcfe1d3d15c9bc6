// Braid, Apache-2.0.
//
// Makes a loop answer the calls by which the admin API of another node gathers its results.
#pragma once

#include <vector>

namespace braid {

class NodeAdmin;
struct Services;

void serve_admin_calls(const std::vector<Services*>& all, Services& services, NodeAdmin& admin);

}  // namespace braid
