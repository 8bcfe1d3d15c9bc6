find_package(SQLite3 REQUIRED)
find_program(FLATC flatc REQUIRED)
find_path(FLATBUFFERS_INCLUDE_DIR flatbuffers/flatbuffers.h REQUIRED)
braid_room(persistence DEPENDS model config codecs LIBRARIES SQLite::SQLite3)

# The catalog's commands: schema to header, into the build tree, for this room's own sources only.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(commands ${CMAKE_CURRENT_SOURCE_DIR}/catalog/commands.fbs)
add_custom_command(
  OUTPUT ${generated}/persistence/catalog/commands_generated.h
  COMMAND ${FLATC} --cpp --scoped-enums --cpp-std c++17 -o ${generated}/persistence/catalog ${commands}
  DEPENDS ${commands} VERBATIM)
add_custom_target(catalog_schema DEPENDS ${generated}/persistence/catalog/commands_generated.h)
add_dependencies(generated_headers catalog_schema)
target_sources(braid_persistence PRIVATE ${generated}/persistence/catalog/commands_generated.h)
target_include_directories(braid_persistence SYSTEM PRIVATE ${generated} ${FLATBUFFERS_INCLUDE_DIR})
