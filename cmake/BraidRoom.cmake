include(BraidOptimization)

# braid_batches(variable name root size sources...)
#
# Most of a build goes into headers that the sources of a folder have in common, so up to `size` of them are compiled as
# one. A name in an anonymous namespace is therefore one of its whole room. The batches name their sources from `root`, an
# include directory: the same text in every clone, for the compiler's cache.
function(braid_batches variable name root size)
  set(batches ${ARGN})
  if(BRAID_BATCHES)
    set(batches)
    set(folders ${ARGN})
    list(TRANSFORM folders REPLACE "/[^/]*$" "")
    list(REMOVE_DUPLICATES folders)
    foreach(folder ${folders})
      set(sources ${ARGN})
      list(FILTER sources INCLUDE REGEX "^${folder}/[^/]*$")
      file(RELATIVE_PATH short ${root} ${folder})
      string(REPLACE "/" "_" short ${short})
      set(number 0)
      while(sources)
        set(content "// The sources of a folder, compiled as one.\n")
        foreach(i RANGE 1 ${size})
          list(POP_FRONT sources source)
          if(source)
            file(RELATIVE_PATH source ${root} ${source})
            string(APPEND content "#include \"${source}\"  // NOLINT\n")
          endif()
        endforeach()
        math(EXPR number "${number} + 1")
        set(batch ${CMAKE_CURRENT_BINARY_DIR}/batches/${name}/${short}_${number}.cpp)
        file(CONFIGURE OUTPUT ${batch} CONTENT "${content}" @ONLY)
        list(APPEND batches ${batch})
      endwhile()
    endforeach()
  endif()
  set(${variable} ${batches} PARENT_SCOPE)
endfunction()

# braid_room(name [FOLDER path] [DEPENDS room...] [LIBRARIES lib...])
#
# One library target per room. A room's headers are reached as "room/file.hpp" through an include directory that holds
# only that room, so a source that includes a room which its own room does not depend on does not compile.
function(braid_room name)
  cmake_parse_arguments(ROOM "" "FOLDER" "DEPENDS;LIBRARIES" ${ARGN})
  if(NOT ROOM_FOLDER)
    set(ROOM_FOLDER ${name})
  endif()
  set(gate ${CMAKE_BINARY_DIR}/rooms/${name})
  get_filename_component(outer ${gate}/${ROOM_FOLDER} DIRECTORY)
  file(MAKE_DIRECTORY ${outer})
  file(CREATE_LINK ${CMAKE_SOURCE_DIR}/${ROOM_FOLDER} ${gate}/${ROOM_FOLDER} SYMBOLIC)

  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${ROOM_FOLDER}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")  # the room's program
  if(sources)
    braid_split_cold(hot cold ${sources})
    braid_batches(hot ${name} ${CMAKE_SOURCE_DIR} 8 ${hot})
    braid_batches(cold ${name}_cold ${CMAKE_SOURCE_DIR} 16 ${cold})
    add_library(braid_${name} STATIC ${hot} ${cold})
    target_compile_options(braid_${name} PRIVATE ${BRAID_HOT_OPTIONS} $<$<CONFIG:Release>:-fno-plt>)
    set_source_files_properties(${cold} PROPERTIES COMPILE_OPTIONS "${BRAID_COLD_OPTIONS}")
    if(hot)
      set_property(GLOBAL APPEND PROPERTY BRAID_HOT_OBJECTS "$<FILTER:$<TARGET_OBJECTS:braid_${name}>,EXCLUDE,_cold/|cmake_pch>")
    endif()
    set(scope PUBLIC)
  else()
    add_library(braid_${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(braid_${name} ${scope} ${gate})
  list(TRANSFORM ROOM_DEPENDS PREPEND braid_)
  target_link_libraries(braid_${name} ${scope} ${ROOM_DEPENDS} ${ROOM_LIBRARIES})
endfunction()

# braid_use_standard_headers(name)
#
# What nearly every source of a pure room includes anyway, compiled once per room.
function(braid_use_standard_headers name)
  target_precompile_headers(braid_${name} PRIVATE <algorithm> <array> <functional> <memory> <optional> <string>
    <string_view> <type_traits> <variant> <vector>)
endfunction()

# braid_use_caf_headers(name)
#
# CAF's headers cost more than most sources that include them. They are compiled once, by runtime/, and a room of actors
# takes them from there; it must link what runtime/ links publicly, so that both see the same macros.
function(braid_use_caf_headers name)
  target_precompile_headers(braid_${name} REUSE_FROM braid_caf_headers)
endfunction()

# braid_headers(room header...)
#
# CAF's headers and these, compiled once for the room and those that stand on it. Before the room itself. A change to
# one of them compiles all those rooms again, so name only what they all include anyway.
function(braid_headers room)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/headers.cpp)
  file(CONFIGURE OUTPUT ${source} CONTENT "// Only there to be compiled with the headers.\n")
  add_library(braid_${room}_headers OBJECT ${source})
  foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS COMPILE_OPTIONS)
    set_property(TARGET braid_${room}_headers PROPERTY ${property} $<TARGET_PROPERTY:braid_${room},${property}>)
  endforeach()
  list(TRANSFORM ARGN REPLACE "(.+)" [["\1"]] OUTPUT_VARIABLE quoted)
  target_precompile_headers(braid_${room}_headers PRIVATE ${BRAID_CAF_HEADERS} ${quoted})
endfunction()

# braid_inner_room(name HEADERS room [DEPENDS room...] [LIBRARIES lib...])
#
# A folder of actors/ with the same walls as a room.
function(braid_inner_room name)
  cmake_parse_arguments(INNER "" "HEADERS" "" ${ARGN})
  braid_room(${name} FOLDER actors/${name} ${INNER_UNPARSED_ARGUMENTS})
  target_precompile_headers(braid_${name} REUSE_FROM braid_${INNER_HEADERS}_headers)
endfunction()
