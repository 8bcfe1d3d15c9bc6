# Language level, warnings, sanitizers, compiler cache and linker: the same for every target.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# Assertions stay on in release builds, so no NDEBUG.
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
option(BRAID_LINE_TABLES "Name files and lines in crash reports and profiles, for a sixth more compile time" OFF)
if(BRAID_LINE_TABLES)
  add_compile_options(-g1)
endif()
if(NOT BRAID_SANITIZE)
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")  # the sanitizers' presets bring their own: they are too slow without optimization
endif()

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Werror=return-type)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-fsigned-char)  # as where the tests run
endif()
# The libraries keep their own copies of inline functions, and do not get the program's unoptimized ones.
add_compile_options(-fvisibility-inlines-hidden)
option(BRAID_BATCHES "Compile the sources of a module together" ON)
if(BRAID_BATCHES AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wno-subobject-linkage)  # to the compiler the sources of a batch are headers
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The compiler collects its garbage less often, which saves a twentieth of its time for about 50 MB.
  add_compile_options(--param=ggc-min-heapsize=786432)
  # g++ 12 reports these inside libstdc++ and CAF when it inlines; its own bug list has them as false.
  add_compile_options(-Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds
    -Wno-restrict -Wno-dangling-pointer)
  if(CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
    # It takes each view that a temporary handle returns for a reference into that handle.
    add_compile_options(-Wno-dangling-reference)
  endif()
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  add_compile_options(-Wno-overloaded-virtual)  # CAF's base classes have virtual functions of common names (enqueue)
  # Clang 19 reports these in std::stable_sort of libstdc++ 12, in a capture that is named like a structured binding, in
  # a capture that only some instantiations use, and in the console's embedded files.
  add_compile_options(-Wno-deprecated-declarations -Wno-shadow -Wno-unused-lambda-capture -Wno-overlength-strings)
  # A precompiled header from the cache is older than the headers of a fresh checkout.
  add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
endif()
option(BRAID_WERROR "Warnings are errors" OFF)
if(BRAID_WERROR)
  add_compile_options(-Werror)
endif()

set(BRAID_SANITIZE "" CACHE STRING "address,undefined or thread")
if(BRAID_SANITIZE)
  add_compile_options(-fsanitize=${BRAID_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${BRAID_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang" AND BRAID_SANITIZE MATCHES "address|thread")
    string(TOUPPER ${CMAKE_MATCH_0} sanitizer)
    add_compile_definitions(__SANITIZE_${sanitizer}__=1)  # as g++ does
  endif()
endif()

# With BRAID_FUZZ only the fuzz targets and their rooms are built, by clang, under libFuzzer.
option(BRAID_FUZZ "Build the fuzz targets only" OFF)
if(BRAID_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

find_program(BRAID_CCACHE ccache)
if(BRAID_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/cached.sh ${BRAID_CCACHE} ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-fpch-preprocess)
  endif()
endif()

find_program(BRAID_MOLD mold)
if(BRAID_MOLD AND NOT CMAKE_CROSSCOMPILING)  # a cross compiler does not find it
  add_link_options(-fuse-ld=mold)
endif()
