find_package(OpenSSL REQUIRED)
pkg_check_modules(SECURITY REQUIRED IMPORTED_TARGET nettle cjose libpcre2-8)
braid_room(security DEPENDS model config codecs objects)
target_link_libraries(braid_security PRIVATE PkgConfig::SECURITY OpenSSL::Crypto ${CMAKE_DL_LIBS})
