# Under the preset "fuzz" each target runs in libFuzzer. In every other build it is linked with a small driver that
# replays the corpus and mutates it for a fixed number of rounds, so that each commit runs all of them.
if(NOT BRAID_FUZZ)
  add_library(braid_fuzz_driver OBJECT driver.cpp)
  target_link_libraries(braid_fuzz_driver PRIVATE braid_model)
endif()
file(GLOB targets CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cpp)
foreach(source ${targets})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE braid_model braid_config braid_codecs braid_security braid_persistence)
  if(BRAID_FUZZ)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${name} PRIVATE braid_fuzz_driver)
    add_test(NAME "fuzz: ${name}" COMMAND ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  endif()
endforeach()
target_link_libraries(schemas_fuzz PRIVATE braid_schemas)
target_link_libraries(objects_fuzz PRIVATE braid_objects)
find_package(OpenSSL REQUIRED)
target_link_libraries(tls_fuzz PRIVATE OpenSSL::SSL)  # it has a client
target_link_libraries(cluster_wire_fuzz PRIVATE braid_cluster)
target_link_libraries(amqp10_session_fuzz PRIVATE braid_actors)  # a whole node, simulated
