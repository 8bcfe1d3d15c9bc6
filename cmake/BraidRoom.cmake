include(BraidOptimization)

# braid_batches(variable name root size sources...)
#
# Most of a build goes into the headers and templates that the sources of a module have in common, so up to `size` of them
# are compiled as one. A name in an anonymous namespace must therefore be unique in its module. The batches name their
# sources from `root`, an include directory: the same text in every clone, for the compiler's cache.
function(braid_batches variable name root size)
  set(batches ${ARGN})
  list(LENGTH batches total)
  if(BRAID_BATCHES AND total GREATER 0)
    set(batches)
    math(EXPR count "(${total} + ${size} - 1) / ${size}")
    foreach(number RANGE 1 ${count})
      math(EXPR first "${total} * (${number} - 1) / ${count}")
      math(EXPR length "${total} * ${number} / ${count} - ${first}")
      list(SUBLIST ARGN ${first} ${length} sources)
      set(content "// Sources of one module, compiled as one.\n")
      set(bytes 0)
      foreach(source ${sources})
        file(SIZE ${source} source_bytes)
        math(EXPR bytes "${bytes} + ${source_bytes}")
        file(RELATIVE_PATH source ${root} ${source})
        string(APPEND content "#include \"${source}\"  // NOLINT\n")
      endforeach()
      set(batch ${CMAKE_CURRENT_BINARY_DIR}/batches/${name}_${number}.cpp)
      file(CONFIGURE OUTPUT ${batch} CONTENT "${content}" @ONLY)
      list(APPEND batches ${batch})
      file(APPEND ${BRAID_BATCH_SIZES} "${name}_${number}.cpp.o ${bytes}\n")
    endforeach()
  endif()
  set(${variable} ${batches} PARENT_SCOPE)
endfunction()

# braid_room_batches(variable name size sources...)
#
# A source that sees actors/log/calls/fields.hpp compiles the encoder of each call that it sends, and must know that call's
# fields. So those sources share no batch with the others.
function(braid_room_batches variable name size)
  set(with_fields)
  set(others)
  foreach(source ${ARGN})
    file(STRINGS ${source} includes REGEX "^#include \"actors/.*fields\\.hpp\"")
    if(includes)
      list(APPEND with_fields ${source})
    else()
      list(APPEND others ${source})
    endif()
  endforeach()
  braid_batches(with_fields ${name}_fields ${CMAKE_SOURCE_DIR} ${size} ${with_fields})
  braid_batches(others ${name} ${CMAKE_SOURCE_DIR} ${size} ${others})
  set(${variable} ${others} ${with_fields} PARENT_SCOPE)
endfunction()

# The bytes of source code in each batch, from which .ci/build/progress.sh estimates the remaining time.
set(BRAID_BATCH_SIZES ${CMAKE_BINARY_DIR}/batch_sizes.txt)
file(WRITE ${BRAID_BATCH_SIZES} "")

# Gives `target` the flags that `model` has, including those that it gets from its libraries.
function(braid_compile_like target model)
  foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS)
    set_property(TARGET ${target} PROPERTY ${property} $<TARGET_PROPERTY:${model},${property}>)
  endforeach()
  add_dependencies(${target} generated_headers)
endfunction()

# braid_room(name [FOLDER path] [HEADERS headers] [DEPENDS room...] [LIBRARIES lib...])
#
# One library target per room. A room's headers are reached as "room/file.hpp" through an include directory that holds
# only that room, so a source that includes a room which its own room does not depend on does not compile.
#
# HEADERS names the precompiled headers (default: standard).
function(braid_room name)
  cmake_parse_arguments(ROOM "" "FOLDER;HEADERS" "DEPENDS;LIBRARIES" ${ARGN})
  if(NOT ROOM_FOLDER)
    set(ROOM_FOLDER ${name})
  endif()
  if(NOT ROOM_HEADERS)
    set(ROOM_HEADERS standard)
  endif()
  set(gate ${CMAKE_BINARY_DIR}/rooms/${name})
  get_filename_component(outer ${gate}/${ROOM_FOLDER} DIRECTORY)
  file(MAKE_DIRECTORY ${outer})
  file(CREATE_LINK ${CMAKE_SOURCE_DIR}/${ROOM_FOLDER} ${gate}/${ROOM_FOLDER} SYMBOLIC)

  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${ROOM_FOLDER}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")  # the room's program
  braid_split_cold(hot cold ${sources})
  braid_room_batches(hot ${name}_hot 24 ${hot})
  braid_room_batches(cold ${name}_cold 40 ${cold})

  add_library(braid_${name} STATIC ${cold})
  target_include_directories(braid_${name} PUBLIC ${gate})
  list(TRANSFORM ROOM_DEPENDS PREPEND braid_)
  target_link_libraries(braid_${name} PUBLIC ${ROOM_DEPENDS} ${ROOM_LIBRARIES})
  target_compile_options(braid_${name} PRIVATE ${BRAID_COLD_OPTIONS})
  target_precompile_headers(braid_${name} REUSE_FROM braid_${ROOM_HEADERS}_cold_headers)
  add_dependencies(braid_${name} generated_headers)

  set(hot_objects)
  foreach(lower ${ROOM_DEPENDS})
    get_property(lower_objects TARGET ${lower} PROPERTY BRAID_HOT_OBJECTS)
    list(APPEND hot_objects ${lower_objects})
  endforeach()
  if(hot)
    add_library(braid_${name}_hot OBJECT ${hot})
    braid_compile_like(braid_${name}_hot braid_${name})
    target_compile_options(braid_${name}_hot PRIVATE -fno-plt)
    target_precompile_headers(braid_${name}_hot REUSE_FROM braid_${ROOM_HEADERS}_hot_headers)
    target_sources(braid_${name} PRIVATE $<TARGET_OBJECTS:braid_${name}_hot>)
    list(APPEND hot_objects $<TARGET_OBJECTS:braid_${name}_hot>)
  endif()
  list(REMOVE_DUPLICATES hot_objects)
  set_property(TARGET braid_${name} PROPERTY BRAID_HOT_OBJECTS ${hot_objects})
endfunction()

# braid_precompile(target model header...)
#
# Compiles these headers once, with the include directories and macros of the target `model`.
function(braid_precompile target model)
  set(source ${CMAKE_BINARY_DIR}/headers.cpp)
  file(CONFIGURE OUTPUT ${source} CONTENT "// Only there to be compiled with the headers.\n")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${source})
  braid_compile_like(${target} ${model})
  list(TRANSFORM ARGN REPLACE "^[^<].*" [["\0"]])
  target_precompile_headers(${target} PRIVATE ${BRAID_STANDARD_HEADERS} ${ARGN})
endfunction()

# braid_headers(name room header...)
#
# Precompiled headers for `room` and the rooms that stand on it. Call it before the room itself. A change to one of the
# headers compiles all those rooms again, so name only what they all include anyway. They are compiled twice, because the
# compiler rejects a precompiled header of another optimization level.
function(braid_headers name room)
  braid_precompile(braid_${name}_hot_headers braid_${room} ${ARGN})
  braid_precompile(braid_${name}_cold_headers braid_${room} ${ARGN})
  target_compile_options(braid_${name}_cold_headers PRIVATE ${BRAID_COLD_OPTIONS})
endfunction()

set(BRAID_STANDARD_HEADERS <algorithm> <array> <atomic> <chrono> <deque> <functional> <map> <memory> <mutex> <optional>
  <set> <span> <string> <string_view> <unordered_map> <unordered_set> <variant> <vector>)
set(BRAID_CAF_HEADERS <caf/actor_system.hpp> <caf/event_based_actor.hpp> <caf/send.hpp> <caf/typed_actor.hpp>
  <caf/typed_event_based_actor.hpp> <fmt/core.h>)

# braid_inner_room(name HEADERS headers [DEPENDS room...] [LIBRARIES lib...])
#
# A folder of actors/ with the same walls as a room.
function(braid_inner_room name)
  braid_room(${name} FOLDER actors/${name} ${ARGN})
endfunction()
