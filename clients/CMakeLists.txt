find_package(OpenSSL REQUIRED)
braid_room(clients DEPENDS model config codecs)
target_link_libraries(braid_clients PRIVATE OpenSSL::SSL)
