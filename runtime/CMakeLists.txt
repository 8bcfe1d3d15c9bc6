find_package(CAF REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)

# See braid_use_caf_headers. A target of its own, because spdlog's macros, which only log.cpp needs, must not be in it.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/caf_headers.cpp CONTENT "// Only there to be compiled with the headers.\n")
add_library(braid_caf_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/caf_headers.cpp)
target_link_libraries(braid_caf_headers PRIVATE CAF::core fmt::fmt Threads::Threads)
set(caf_headers
  <caf/actor_system.hpp> <caf/event_based_actor.hpp> <caf/send.hpp> <caf/typed_actor.hpp>
  <caf/typed_event_based_actor.hpp> <fmt/core.h> <algorithm> <deque> <functional> <map> <memory> <optional>
  <set> <span> <string> <unordered_map> <variant> <vector>)
set(BRAID_CAF_HEADERS ${caf_headers} PARENT_SCOPE)
target_precompile_headers(braid_caf_headers PRIVATE ${caf_headers})

braid_room(runtime DEPENDS model config persistence LIBRARIES CAF::core fmt::fmt PkgConfig::UV Threads::Threads)
target_link_libraries(braid_runtime PRIVATE spdlog::spdlog)
braid_use_caf_headers(runtime)
