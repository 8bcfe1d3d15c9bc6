# Real clients against the real binary, over real sockets. Each file is a program of its own, so that ctest can run several
# at once and a slow one is seen as such; the heavy ones run alone.
pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
pkg_check_modules(MOSQUITTO REQUIRED IMPORTED_TARGET libmosquitto)
pkg_check_modules(RABBITMQ REQUIRED IMPORTED_TARGET librabbitmq)
file(GLOB support CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/support/*.cpp)
add_library(braid_e2e STATIC ${support})
target_include_directories(braid_e2e PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/..)
target_link_libraries(braid_e2e PUBLIC PkgConfig::RDKAFKA PkgConfig::MOSQUITTO PkgConfig::RABBITMQ Threads::Threads)
target_compile_definitions(braid_e2e PUBLIC BRAID_BINARY="$<TARGET_FILE:braid>")
add_dependencies(braid_e2e braid)
set_source_files_properties(support/metrics.cpp PROPERTIES COMPILE_DEFINITIONS $<$<CONFIG:Release>:BRAID_RELEASE>)

file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cpp)
foreach(source ${tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(e2e_${name} ${source})
  target_link_libraries(e2e_${name} PRIVATE braid_e2e Catch2::Catch2WithMain)
  braid_use_test_headers(e2e_${name} braid_plain_test_headers)
  if(name MATCHES "^mqtt_conformance_")
    # Many small tests against one broker: one process for all of them.
    add_test(NAME "e2e: ${name}" COMMAND e2e_${name})
    set_tests_properties("e2e: ${name}" PROPERTIES LABELS "e2e;quick" TIMEOUT 600)
    continue()
  endif()
  braid_catch_tests(e2e_${name} e2e 600 e2e)
endforeach()

# Not a test: what clients see, measured with the same clients (`./dev bench clients`).
add_executable(bench_clients EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/clients/main.cpp)
target_link_libraries(bench_clients PRIVATE braid_e2e)
add_executable(bench_mqtt_scale EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/clients/mqtt_scale.cpp)
target_link_libraries(bench_mqtt_scale PRIVATE braid_e2e)
