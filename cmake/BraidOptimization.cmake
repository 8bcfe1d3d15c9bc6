# Which sources of the broker are optimized.
#
# An optimized source takes three times as long to compile, and most code runs once for a command, a connection or a
# change of the cluster. So only the "hot" sources get the flags of the build type, and the others are "cold". Two lists
# name the hot ones:
# - hot_sources/message_paths.txt, which `./dev bench profile --write` extends from a profile of the benchmarks;
# - hot_sources/long_handlers.txt, for handlers that would exceed their limit of 10 ms without optimization.
set(BRAID_COLD_OPTIONS -O0 CACHE STRING "Compiler options of the sources that need no optimization")

set(BRAID_HOT_SOURCES)
foreach(list message_paths long_handlers)
  set(list ${CMAKE_CURRENT_LIST_DIR}/hot_sources/${list}.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
  file(STRINGS ${list} paths REGEX "^[^#]")
  foreach(path ${paths})
    if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${path})
      message(SEND_ERROR "${list} names ${path}, which does not exist. Name the sources that have its code now.")
    endif()
    list(APPEND BRAID_HOT_SOURCES ${CMAKE_SOURCE_DIR}/${path})
  endforeach()
endforeach()

# braid_split_cold(hot cold sources...)
#
# Sets the variables `hot` and `cold` to the sources of each kind. The sources have absolute paths.
function(braid_split_cold hot cold)
  set(hot_sources)
  set(cold_sources)
  foreach(source ${ARGN})
    if(source IN_LIST BRAID_HOT_SOURCES)
      list(APPEND hot_sources ${source})
    else()
      list(APPEND cold_sources ${source})
    endif()
  endforeach()
  set(${hot} ${hot_sources} PARENT_SCOPE)
  set(${cold} ${cold_sources} PARENT_SCOPE)
endfunction()

# braid_executable(name room sources...)
#
# A program that links the module `room`. The linker keeps the first copy of an inline function, which must be an
# optimized one if there is any. So the hot objects of the module and of those below it come before the program's own.
function(braid_executable name room)
  add_library(${name}_code OBJECT ${ARGN})
  target_link_libraries(${name}_code PUBLIC braid_${room})
  target_compile_options(${name}_code PRIVATE ${BRAID_COLD_OPTIONS})
  get_property(hot_objects TARGET braid_${room} PROPERTY BRAID_HOT_OBJECTS)
  add_executable(${name} ${hot_objects} $<TARGET_OBJECTS:${name}_code>)
  target_link_libraries(${name} PRIVATE ${name}_code)
endfunction()
