find_package(OpenSSL REQUIRED)
find_path(CURL_INCLUDE_DIR curl/curl.h REQUIRED)  # the library is loaded by the first request: http.cpp
braid_room(objects DEPENDS model config)
target_include_directories(braid_objects SYSTEM PRIVATE ${CURL_INCLUDE_DIR})
target_link_libraries(braid_objects PRIVATE OpenSSL::Crypto ${CMAKE_DL_LIBS})
