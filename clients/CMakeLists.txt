find_package(OpenSSL REQUIRED)
braid_room(clients DEPENDS model config codecs)
target_link_libraries(braid_clients PRIVATE OpenSSL::SSL)
# Its time goes into waiting for others.
target_compile_options(braid_clients PRIVATE $<$<CONFIG:Release>:-O1>)
