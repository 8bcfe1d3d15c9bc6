# braid_use_cluster_schema(target)
#
# Schema to header, into the build tree, for that target's own sources only.
function(braid_use_cluster_schema target)
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
  set(schema ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/cluster.fbs)
  add_custom_command(
    OUTPUT ${generated}/cluster/wire/cluster_generated.h
    COMMAND ${FLATC} --cpp --scoped-enums --cpp-std c++17 -o ${generated}/cluster/wire ${schema}
    DEPENDS ${schema} VERBATIM)
  # The greeting carries a checksum of the schema and of the field lists of calls. Comments and spacing do not count.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${schema})
  file(READ ${schema} forms)
  foreach(name log/calls/append_fields.hpp log/calls/partition_calls.cpp log/delivery/route_calls.cpp
               log/calls/stream.cpp queues/delay_fields.hpp queues/queue_fields.hpp vhosts/wire/frames.cpp
               routing/origin/owner_fields.hpp routing/wire/delivery_fields.hpp
               routing/origin/publish_frames.cpp sessions/wire/session_frames.cpp sessions/sys_topics.cpp
               admin/wire/forwarded_request_fields.cpp door/console_sessions.cpp door/principal_fields.hpp
               access/coordinator_calls.cpp extensions/applied_generations.cpp admin/wire/client_list_fields.cpp
               admin/wire/node_fields.cpp groups/wire/group_calls.cpp groups/wire/offset_fields.hpp member/notes.cpp)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/actors/${name})
    file(READ ${CMAKE_SOURCE_DIR}/actors/${name} source)
    string(REGEX MATCHALL "BRAID_(CALL_)?FIELDS\\([^)]*\\)" lists "${source}")
    string(APPEND forms "${lists}")
  endforeach()
  string(REGEX REPLACE "//[^\n]*" "" forms "${forms}")
  string(REGEX REPLACE "[ \t\r\n]+" " " forms "${forms}")
  string(SHA256 checksum "${forms}")
  string(SUBSTRING ${checksum} 0 8 checksum)
  file(CONFIGURE OUTPUT ${generated}/cluster/wire/wire_checksum.h CONTENT "#define BRAID_WIRE_CHECKSUM 0x@checksum@u\n" @ONLY)
  add_custom_target(${target}_schema DEPENDS ${generated}/cluster/wire/cluster_generated.h)
  add_dependencies(generated_headers ${target}_schema)
  target_sources(${target} PRIVATE ${generated}/cluster/wire/cluster_generated.h)
  target_include_directories(${target} SYSTEM PRIVATE ${generated} ${FLATBUFFERS_INCLUDE_DIR})
endfunction()
