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
  add_custom_target(${target}_schema DEPENDS ${generated}/cluster/wire/cluster_generated.h)
  add_dependencies(generated_headers ${target}_schema)
  target_sources(${target} PRIVATE ${generated}/cluster/wire/cluster_generated.h)
  target_include_directories(${target} SYSTEM PRIVATE ${generated} ${FLATBUFFERS_INCLUDE_DIR})
endfunction()
