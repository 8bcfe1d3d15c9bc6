# Unit tests: tests/unit/<room>/*.cpp make one executable per room, linked with that room and what it may use.
# Fuzz targets: tests/fuzz/<name>.cpp, corpus in tests/fuzz/corpus/<name>/.
#
# Labels put a test into a tier. `./dev test` runs those with `quick`. `./dev test all` runs all but `long_only`, and of
# these it runs those with `timed`, which assert on time, one at a time. A Catch2 test is quick unless it has the tag
# [timed].

# What tests run is in the rooms, so their own code need not be fast.
add_compile_options(${BRAID_COLD_OPTIONS})
# The limits on time hold for this build type, although its tests are not optimized.
add_compile_definitions($<$<CONFIG:Release>:BRAID_RELEASE>)

# What `./dev test` builds: all that the tests with the label `quick` need.
add_custom_target(quick_tests)

if(NOT BRAID_FUZZ)
  find_package(Catch2 2 REQUIRED)

  # catch.hpp and CAF's headers cost more than most tests that include them. They are compiled once for the tests of pure
  # rooms, once for those of actors, and once with what the tests of actors/ have in common. Catch2's main comes compiled
  # with its package.
  set(test_headers <catch2/catch.hpp> <filesystem> <random> <thread>)
  braid_precompile(braid_plain_test_headers braid_model ${test_headers})
  braid_precompile(braid_actor_test_headers braid_core ${test_headers} ${BRAID_CAF_HEADERS})
  braid_precompile(braid_node_test_headers braid_node ${test_headers} ${BRAID_CAF_HEADERS} actors/access/services.hpp)
  foreach(kind plain actor node)
    target_link_libraries(braid_${kind}_test_headers PRIVATE Catch2::Catch2)
  endforeach()

  # braid_catch_tests(target prefix timeout [label])
  #
  # Makes each test case of a Catch2 program a test of ctest, once the program is built.
  function(braid_catch_tests target prefix timeout)
    add_dependencies(quick_tests ${target})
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

  # braid_unit_tests(folder room headers)
  function(braid_unit_tests folder room headers)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/*.cpp)
    if(NOT folder STREQUAL "codecs")  # their protocols have the same names, so they are compiled one by one
      braid_batches(sources test_${folder} ${CMAKE_CURRENT_SOURCE_DIR} 24 ${sources})
    endif()
    braid_executable(test_${folder} ${room} ${sources})
    target_link_libraries(test_${folder}_code PUBLIC braid_source_tree Catch2::Catch2WithMain)
    target_precompile_headers(test_${folder}_code REUSE_FROM braid_${headers}_test_headers)
    target_include_directories(test_${folder}_code PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    braid_catch_tests(test_${folder} ${folder} 1500)
  endfunction()
  foreach(room model config rules codecs security schemas persistence apps)
    braid_unit_tests(${room} ${room} plain)
  endforeach()
  braid_unit_tests(runtime runtime actor)
  braid_unit_tests(cluster cluster actor)
  braid_unit_tests(actors node node)
endif()
if(NOT BRAID_FUZZ)
  add_subdirectory(e2e)
  add_subdirectory(clients)
  add_subdirectory(deploy)
  add_subdirectory(page)
endif()
add_subdirectory(fuzz)
