# Unit tests: tests/unit/<room>/*.cpp make one executable per room, linked with that room and what it may use.
# Fuzz targets: tests/fuzz/<name>.cpp, corpus in tests/fuzz/corpus/<name>/.
#
# Labels put a test into a tier. `./dev test` runs those with `quick`. `./dev test all` runs all but `long_only`, and of
# these it runs those with `timed`, which assert on time, one at a time. A Catch2 test is quick unless it has the tag
# [timed].

# What tests run is in the rooms; their own code need not be fast, and most of a build is the compiling of tests.
add_compile_options($<$<CONFIG:Release>:-O1> $<$<CONFIG:Release>:-g0> $<$<CONFIG:Debug>:-O0>)

if(NOT BRAID_FUZZ)
  find_package(Catch2 2 REQUIRED)
  find_package(CAF REQUIRED)
  find_package(fmt REQUIRED)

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

  # braid_catch_tests(target prefix timeout [label])
  #
  # Makes each test case of a Catch2 program a test of ctest, once the program is built.
  function(braid_catch_tests target prefix timeout)
    set(tests ${CMAKE_CURRENT_BINARY_DIR}/${target}_tests.cmake)
    add_custom_command(TARGET ${target} POST_BUILD BYPRODUCTS ${tests} VERBATIM
      COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:${target}> -DOUTPUT=${tests} -DPREFIX=${prefix}
        -DTIMEOUT=${timeout} -DLABEL=${ARGN} -P ${CMAKE_SOURCE_DIR}/cmake/DiscoverTests.cmake)
    set(loader ${CMAKE_CURRENT_BINARY_DIR}/${target}_include.cmake)
    file(CONFIGURE OUTPUT ${loader} CONTENT "include([==[${tests}]==] OPTIONAL)\n")
    set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${loader})
  endfunction()

  configure_file(support/source_tree.cpp.in source_tree.cpp @ONLY)
  add_library(braid_source_tree STATIC ${CMAKE_CURRENT_BINARY_DIR}/source_tree.cpp)
  target_include_directories(braid_source_tree PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

  # Tests of codecs are compiled one by one: their protocols have the same names.
  function(braid_unit_tests room headers)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${room}/*.cpp)
    if(sources)
      if(NOT room STREQUAL "codecs")
        braid_batches(sources test_${room} ${CMAKE_CURRENT_SOURCE_DIR} 8 ${sources})
      endif()
      add_executable(test_${room} ${sources})
      target_link_libraries(test_${room} PRIVATE braid_${room} braid_source_tree Catch2::Catch2WithMain)
      braid_use_test_headers(test_${room} ${headers})
      target_include_directories(test_${room} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
      braid_catch_tests(test_${room} ${room} 1500)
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
