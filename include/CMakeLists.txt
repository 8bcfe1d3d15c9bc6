# What extensions are built against: <braid/extension.hpp>, and no library.
add_library(braid_interface INTERFACE)
target_include_directories(braid_interface INTERFACE ${CMAKE_CURRENT_SOURCE_DIR})
