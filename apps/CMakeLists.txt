find_package(OpenSSL REQUIRED)
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

# Everything but main() is a library, so that tests can run the commands.
braid_room(apps DEPENDS actors simulation)
target_link_libraries(braid_apps PRIVATE PkgConfig::HTTPLIB OpenSSL::SSL)
# Commands wait for a broker: optimizing them further only costs the build its time.
target_compile_options(braid_apps PRIVATE $<$<CONFIG:Release>:-O1>)

add_executable(braid braid/main.cpp)
# Of an inline function the linker keeps the first copy, which must not be that of a room with less optimization.
get_property(optimized GLOBAL PROPERTY BRAID_ROOMS)
list(REMOVE_ITEM optimized braid_simulation braid_admin braid_apps braid_extensions)
target_link_libraries(braid PRIVATE ${optimized} braid_apps)
set_target_properties(braid PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

set(BRAID_EXTENSIONS "" CACHE STRING "Sources of extensions to compile in, by whole paths (docs/extending.md)")
target_sources(braid PRIVATE ${BRAID_EXTENSIONS})
