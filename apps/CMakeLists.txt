find_package(CLI11 REQUIRED)
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

# Everything but main() is a library, so that tests can run the commands.
braid_room(apps DEPENDS actors LIBRARIES CLI11::CLI11)
target_link_libraries(braid_apps PRIVATE PkgConfig::HTTPLIB)

add_executable(braid braid/main.cpp)
target_link_libraries(braid PRIVATE braid_apps)
set_target_properties(braid PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
