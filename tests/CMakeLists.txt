# Unit tests: tests/unit/<room>/*.cpp make one executable per room, linked with that room and what it may use.
# Fuzz targets: tests/fuzz/<name>.cpp, corpus in tests/fuzz/corpus/<name>/.

# What tests run is in the rooms; their own code need not be fast, and most of a build is the compiling of tests.
add_compile_options($<$<CONFIG:Release>:-O1> $<$<CONFIG:Release>:-g0> $<$<CONFIG:Debug>:-O0>)

if(NOT BRAID_FUZZ)
  find_package(Catch2 2 REQUIRED)
  find_package(CAF REQUIRED)
  find_package(fmt REQUIRED)
  include(Catch)

  # catch.hpp and CAF's headers cost more than most tests that include them. They are compiled once for the tests of pure
  # rooms, once for those of actors, and once with what the tests of actors/ have in common. Catch2's main comes compiled
  # with its package.
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp CONTENT "// Only there to be compiled with the headers.\n")
  set(test_headers <catch2/catch.hpp> <algorithm> <functional> <map> <memory> <optional> <random> <string> <vector>)
  add_library(braid_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp)
  target_link_libraries(braid_test_headers PRIVATE Catch2::Catch2)
  target_precompile_headers(braid_test_headers PRIVATE ${test_headers})
  # The same without any optimization, for tests that neither time the rooms in their own process nor simulate much.
  add_library(braid_plain_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp)
  target_link_libraries(braid_plain_test_headers PRIVATE Catch2::Catch2)
  target_precompile_headers(braid_plain_test_headers PRIVATE ${test_headers})
  target_compile_options(braid_plain_test_headers PRIVATE -O0)
  add_library(braid_actor_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp)
  target_link_libraries(braid_actor_test_headers PRIVATE Catch2::Catch2 CAF::core fmt::fmt)
  target_precompile_headers(braid_actor_test_headers PRIVATE ${test_headers} ${BRAID_CAF_HEADERS})
  add_library(braid_node_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp)
  target_link_libraries(braid_node_test_headers PRIVATE Catch2::Catch2 braid_actors)
  target_precompile_headers(braid_node_test_headers PRIVATE ${test_headers} ${BRAID_CAF_HEADERS}
    [["actors/access/services.hpp"]])

  function(braid_use_test_headers target headers)
    target_precompile_headers(${target} REUSE_FROM ${headers})
    target_compile_options(${target} PRIVATE $<TARGET_PROPERTY:${headers},COMPILE_OPTIONS>)
  endfunction()

  configure_file(support/source_tree.cpp.in source_tree.cpp @ONLY)
  add_library(braid_source_tree STATIC ${CMAKE_CURRENT_BINARY_DIR}/source_tree.cpp)
  target_include_directories(braid_source_tree PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

  # Tests of codecs are compiled one by one: their protocols have the same names.
  function(braid_unit_tests room headers)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${room}/*.cpp)
    if(sources)
      if(NOT room STREQUAL "codecs")
        braid_batches(sources test_${room} ${CMAKE_CURRENT_SOURCE_DIR} ${sources})
      endif()
      add_executable(test_${room} ${sources})
      target_link_libraries(test_${room} PRIVATE braid_${room} braid_source_tree Catch2::Catch2WithMain)
      braid_use_test_headers(test_${room} ${headers})
      target_include_directories(test_${room} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
      catch_discover_tests(test_${room} TEST_PREFIX "${room}: " DISCOVERY_MODE PRE_TEST)
    endif()
  endfunction()
  braid_unit_tests(model braid_plain_test_headers)
  braid_unit_tests(config braid_plain_test_headers)
  braid_unit_tests(rules braid_plain_test_headers)
  target_compile_definitions(test_rules PRIVATE $<$<CONFIG:Release>:BRAID_ROOM_IS_OPTIMIZED>)
  braid_unit_tests(codecs braid_plain_test_headers)
  braid_unit_tests(security braid_plain_test_headers)
  braid_unit_tests(schemas braid_plain_test_headers)
  braid_unit_tests(persistence braid_test_headers)
  braid_unit_tests(runtime braid_actor_test_headers)
  braid_unit_tests(cluster braid_actor_test_headers)
  braid_unit_tests(actors braid_node_test_headers)
  braid_unit_tests(apps braid_plain_test_headers)
endif()
if(NOT BRAID_FUZZ)
  add_subdirectory(e2e)
  add_subdirectory(clients)
  add_subdirectory(deploy)
  add_subdirectory(page)
endif()
add_subdirectory(fuzz)
