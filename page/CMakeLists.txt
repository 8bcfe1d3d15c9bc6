# The files of the page go into the binary as they are.
file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.html *.css *.js *.svg)
file(GLOB examples CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/reference/connectors/*.yaml)
find_file(BRAID_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_CMAKE_FIND_ROOT_PATH REQUIRED
  DOC "The file dist/chart.min.js of Chart.js 3.9, which Debian has in libjs-chart.js")
add_custom_command(OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/page_files.cpp
  COMMAND ${CMAKE_COMMAND} "-DFILES=${files}" -DCHART_LIBRARY=${BRAID_CHART_JS} "-DEXAMPLES=${examples}"
    -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/page_files.cpp
    -P ${CMAKE_SOURCE_DIR}/cmake/EmbedPage.cmake
  DEPENDS ${files} ${examples} ${BRAID_CHART_JS} ${CMAKE_SOURCE_DIR}/cmake/EmbedPage.cmake
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
add_library(braid_page STATIC ${CMAKE_CURRENT_BINARY_DIR}/page_files.cpp)
target_include_directories(braid_page PRIVATE ${CMAKE_SOURCE_DIR})
