# What extensions are built against: <braid/extension.hpp>, and no library. Like a room, it is reached through the build
# folder, because the paths in a precompiled header must not lead out of that (cmake/compile.sh).
set(gate ${CMAKE_BINARY_DIR}/rooms/interface)
file(MAKE_DIRECTORY ${gate})
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/braid ${gate}/braid SYMBOLIC)
add_library(braid_interface INTERFACE)
target_include_directories(braid_interface INTERFACE ${gate})
