# Writes OUTPUT, a file for ctest with one test for each test case of the Catch2 program PROGRAM.
#
#   cmake -DPROGRAM=path -DOUTPUT=path -DPREFIX=text [-DLABEL=label] -DTIMEOUT=seconds -P DiscoverTests.cmake
#
# A test case with the tag [timed] gets the label `timed`, and any other gets `quick`. Catch2's own script cannot give
# labels by tags.
set(script)
foreach(tier quick timed)
  if(tier STREQUAL "timed")
    set(selection "[timed]~[.]")
  else()
    set(selection "~[timed]~[.]")
  endif()
  # The exit code of a listing is the number of tests, so only a crash is a failure.
  execute_process(COMMAND ${PROGRAM} ${selection} --list-test-names-only OUTPUT_VARIABLE names RESULT_VARIABLE result)
  if(NOT result MATCHES "^[0-9]+$" OR (result GREATER 0 AND names STREQUAL ""))
    message(FATAL_ERROR "${PROGRAM} cannot list its tests: ${result}")
  endif()
  while(names MATCHES "^([^\n]+)\n(.*)")
    set(name "${CMAKE_MATCH_1}")
    set(names "${CMAKE_MATCH_2}")
    string(REGEX REPLACE "[][,\\]" "\\\\\\0" escaped "${name}")
    string(APPEND script "add_test([==[${PREFIX}: ${name}]==] [==[${PROGRAM}]==] [==[${escaped}]==] --warn NoTests)\n"
      "set_tests_properties([==[${PREFIX}: ${name}]==] PROPERTIES LABELS \"${tier};${LABEL}\" TIMEOUT ${TIMEOUT})\n")
  endwhile()
endforeach()
file(WRITE ${OUTPUT} "${script}")
