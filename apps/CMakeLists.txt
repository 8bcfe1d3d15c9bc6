find_package(OpenSSL REQUIRED)
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

# Everything but main() is a library, so that tests can run the commands.
braid_room(apps DEPENDS node simulation clients connect)
target_link_libraries(braid_apps PRIVATE PkgConfig::HTTPLIB OpenSSL::SSL)
include(EmbedExtensionTemplate)
braid_embed_extension_template(extension_template)
target_sources(braid_apps PRIVATE ${extension_template})

# The broker, with these sources or objects of extensions compiled in.
function(braid_program name)
  braid_executable(${name} apps ${CMAKE_SOURCE_DIR}/apps/braid/main.cpp)
  target_sources(${name} PRIVATE ${ARGN})
  # The loader looks for each symbol in one library after the other, and most are in these: an eighth of a start's time.
  target_link_options(${name} PRIVATE -lcrypto -lcaf_core -lprotobuf -lstdc++ -lsqlite3 -lspdlog)
endfunction()

set(BRAID_EXTENSIONS "" CACHE STRING "Sources of extensions to compile in, by whole paths (docs/reference/extending.md)")
braid_program(braid ${BRAID_EXTENSIONS})
set_target_properties(braid PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
