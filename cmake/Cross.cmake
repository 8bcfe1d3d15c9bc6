# The toolchain of `./dev package ARCHITECTURE`: Debian's cross compiler, against Debian's libraries of that architecture
# unpacked in a folder. BRAID_CROSS is the GNU triplet, CMAKE_SYSROOT the folder.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES BRAID_CROSS)
set(CMAKE_SYSTEM_NAME Linux)
string(REGEX MATCH "^[^-]+" CMAKE_SYSTEM_PROCESSOR ${BRAID_CROSS})
set(CMAKE_C_COMPILER ${BRAID_CROSS}-gcc)
set(CMAKE_CXX_COMPILER ${BRAID_CROSS}-g++)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/${BRAID_CROSS}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
