// Braid, Apache-2.0.
//
// A file of connectors from any text, through each driver's own check. What is taken is taken again as it is stored.
#include <cstdlib>

#include "connect/runtime/plan.hpp"

/// As in settings_fuzz.cpp.
extern "C" const char* __lsan_default_suppressions() {
  return "leak:libfyaml";
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::connect;
  const auto plans = read_plans({reinterpret_cast<const char*>(data), size});
  if (!plans) {
    if (describe_mistakes(plans.error()).empty()) std::abort();
    return 0;
  }
  for (const PlanRef& each : *plans)
    if (!make_plan(each->given) || shown_settings(each->given).size() != each->given.size()) std::abort();
  return 0;
}
