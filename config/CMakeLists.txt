pkg_check_modules(FYAML REQUIRED IMPORTED_TARGET libfyaml)
find_package(nlohmann_json REQUIRED)
find_library(RE2 re2 REQUIRED)  # not by pkg-config, whose flags would keep the rooms from sharing compiled headers
braid_room(config DEPENDS model LIBRARIES PkgConfig::FYAML)
target_link_libraries(braid_config PRIVATE nlohmann_json::nlohmann_json ${RE2})
configure_file(version.cpp.in version.cpp @ONLY)
target_sources(braid_config PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
