find_package(CAF REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)

braid_headers(caf core ${BRAID_CAF_HEADERS})  # with the macros of a room that lacks spdlog's, which only log.cpp needs
braid_room(runtime HEADERS caf DEPENDS model config persistence
  LIBRARIES CAF::core fmt::fmt PkgConfig::UV Threads::Threads)
target_link_libraries(braid_runtime PRIVATE spdlog::spdlog)
