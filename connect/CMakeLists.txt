# Only the headers of the client libraries: each is loaded by the first connector that needs it.
foreach(header libpq-fe.h:postgresql mysql.h:mariadb mongoc/mongoc.h:libmongoc-1.0 bson/bson.h:libbson-1.0 curl/curl.h:.)
  string(REPLACE ":" ";" header ${header})
  list(GET header 0 file)
  list(GET header 1 folder)
  string(MAKE_C_IDENTIFIER "FOLDER_OF_${file}" variable)
  find_path(${variable} ${file} PATH_SUFFIXES ${folder} REQUIRED)
  list(APPEND client_headers ${${variable}})
endforeach()
find_package(OpenSSL REQUIRED)
find_package(SQLite3 REQUIRED)

braid_room(connect DEPENDS interface model config rules codecs clients schemas objects)
target_include_directories(braid_connect SYSTEM PRIVATE ${client_headers})
target_link_libraries(braid_connect PRIVATE OpenSSL::SSL OpenSSL::Crypto SQLite::SQLite3 ${CMAKE_DL_LIBS})
# Its time goes into waiting for others, and into libraries.
target_compile_options(braid_connect PRIVATE $<$<CONFIG:Release>:-O1>)
