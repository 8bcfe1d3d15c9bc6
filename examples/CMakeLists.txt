# Each example is compiled once: for a file to load, and for a broker that has them all compiled in.
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)

add_custom_target(examples)

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
foreach(source ${sources})
  get_filename_component(name ${source} NAME_WE)
  add_library(example_${name}_code OBJECT ${source})
  set_target_properties(example_${name}_code PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_link_libraries(example_${name}_code PUBLIC braid_interface)
  add_library(example_${name} MODULE)
  set_target_properties(example_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name})
  target_link_libraries(example_${name} PRIVATE example_${name}_code)
  list(APPEND compiled_in $<TARGET_OBJECTS:example_${name}_code>)
  add_dependencies(examples example_${name})
endforeach()
target_link_libraries(example_redact_code PUBLIC PkgConfig::JANSSON)

# As -DBRAID_EXTENSIONS makes the broker; the shortest is given as that gives them, as a source.
list(REMOVE_ITEM compiled_in $<TARGET_OBJECTS:example_rack_code>)
braid_program(braid_with_examples ${compiled_in} ${CMAKE_CURRENT_SOURCE_DIR}/rack.cpp)
target_link_libraries(braid_with_examples PRIVATE PkgConfig::JANSSON)

# For the tests: some with all that no example uses, one of the first version, and one of a version to come.
foreach(name probe fickle stamp lines past future cast brittle governor)
  add_library(extension_${name} MODULE ${CMAKE_SOURCE_DIR}/tests/extensions/${name}.cpp)
  set_target_properties(extension_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name})
  target_link_libraries(extension_${name} PRIVATE braid_interface)
  target_compile_options(extension_${name} PRIVATE $<$<CONFIG:Release>:-O0>)
  add_dependencies(examples extension_${name})
endforeach()

# The tests of counts and the benchmark use this one, so it is optimized.
add_library(extension_counters MODULE ${CMAKE_SOURCE_DIR}/tests/extensions/counters.cpp)
set_target_properties(extension_counters PROPERTIES PREFIX "" OUTPUT_NAME counters)
target_link_libraries(extension_counters PRIVATE braid_interface)
add_dependencies(examples extension_counters)

# It is no extension, but is loaded into the broker like one.
add_library(stalled_catalog MODULE ${CMAKE_SOURCE_DIR}/tests/clients/stalled_catalog.cpp)
set_target_properties(stalled_catalog PROPERTIES PREFIX "")
target_compile_options(stalled_catalog PRIVATE -fno-sanitize=all)
target_link_options(stalled_catalog PRIVATE -fno-sanitize=all)
add_dependencies(examples stalled_catalog)

# One for the last release: built against its frozen header, and against the current one.
foreach(name released released_rebuilt)
  add_library(extension_${name} MODULE ${CMAKE_SOURCE_DIR}/tests/extensions/released.cpp)
  set_target_properties(extension_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name})
  target_compile_options(extension_${name} PRIVATE $<$<CONFIG:Release>:-O0>)
  add_dependencies(examples extension_${name})
endforeach()
target_include_directories(extension_released PRIVATE ${CMAKE_SOURCE_DIR}/tests/extensions/45a63ad7)
target_link_libraries(extension_released_rebuilt PRIVATE braid_interface)
