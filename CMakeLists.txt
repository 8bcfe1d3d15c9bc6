cmake_minimum_required(VERSION 3.25)
# Clang compiles this code in much less time than g++, which works too.
if(NOT DEFINED ENV{CXX} AND NOT CMAKE_TOOLCHAIN_FILE)
  find_program(CMAKE_CXX_COMPILER NAMES clang++-19 clang++ g++)
endif()
project(braid VERSION 0.1.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(BraidCompiler)
include(BraidRoom)
include(CTest)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# What the compiler needs besides the sources. `./dev lint` builds only this.
add_custom_target(generated_headers)

# Bottom up: a room may use what stands above it in this list, nothing else (DESIGN, section 2).
add_subdirectory(include)
add_subdirectory(model)
add_subdirectory(config)
add_subdirectory(rules)
add_subdirectory(codecs)
add_subdirectory(clients)
add_subdirectory(objects)
add_subdirectory(security)
add_subdirectory(schemas)
add_subdirectory(connect)
add_subdirectory(persistence)
add_subdirectory(runtime)
add_subdirectory(cluster)
add_subdirectory(page)
add_subdirectory(actors)
if(BRAID_FUZZ)
  add_subdirectory(apps EXCLUDE_FROM_ALL)  # A fuzz target needs its library, but not the broker.
else()
  add_subdirectory(apps)
endif()
if(CMAKE_CROSSCOMPILING OR NOT BUILD_TESTING)
  return()  # The rest needs the libraries of the tests, and has to run on this machine.
endif()
if(NOT BRAID_FUZZ)
  add_subdirectory(bench)
  add_subdirectory(examples)
endif()
add_subdirectory(tests)
