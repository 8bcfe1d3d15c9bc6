find_package(ZLIB REQUIRED)
find_library(NETTLE nettle REQUIRED)
find_library(RE2 re2 REQUIRED)
find_path(JQ_INCLUDE_DIR jq.h REQUIRED)  # Only the worker process loads the library: jq/worker.cpp
braid_room(rules DEPENDS model config)
target_link_libraries(braid_rules PRIVATE ${NETTLE} ZLIB::ZLIB ${RE2} ${CMAKE_DL_LIBS})
