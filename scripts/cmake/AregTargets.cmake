# What every target of the project shares: language, warnings, hardening, sanitizers; and the function that declares one
# folder's library and program. Inside another project, all of this applies to areg's folders alone.

include(CheckCSourceCompiles)
include(CheckPIESupported)
include(GNUInstallDirs)

if(NOT (CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL Clang AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
    message(FATAL_ERROR "areg needs GCC 16 or clang 22, or later; this is ${CMAKE_C_COMPILER_ID} "
            "${CMAKE_C_COMPILER_VERSION}. Delete ${CMAKE_BINARY_DIR}. To get GCC 16 for this shell, run:\n"
            " eval \"$(${PROJECT_SOURCE_DIR}/scripts/toolchain.sh)\"")
endif()
check_c_source_compiles("#include <features.h>\nchar a[__GLIBC_MINOR__ >= 34 ? 1 : -1]; int main(void) { return 0; }"
                        AREG_HAS_GLIBC)
if(NOT CMAKE_SYSTEM_NAME STREQUAL Linux OR NOT AREG_HAS_GLIBC)
    message(FATAL_ERROR "areg needs Linux with glibc 2.34 or later. It cannot work with musl.")
elseif(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64|arm64)$" OR NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
    message(FATAL_ERROR "areg works only as a 64-bit program on x86-64 or arm64; this is ${CMAKE_SYSTEM_PROCESSOR}.")
endif()
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    if(NOT CMAKE_BUILD_TYPE)
        set(CMAKE_BUILD_TYPE RelWithDebInfo)
    endif()
    find_program(AREG_CCACHE ccache)
    if(AREG_CCACHE AND NOT CMAKE_C_COMPILER_LAUNCHER)
        set(CMAKE_C_COMPILER_LAUNCHER ${AREG_CCACHE})
    endif()
    check_pie_supported()
else()
    set(CMAKE_COMPILE_WARNING_AS_ERROR OFF)
endif()

option(AREG_CHECK_SLOW "Also assert invariants that take more than constant time" OFF)
option(AREG_COVERAGE "Count the lines and branches that each test runs (clang)" OFF)
option(AREG_FUZZ "Instrument for libFuzzer and build the fuzzers (clang)" OFF)
set(AREG_SANITIZE "" CACHE STRING "Sanitizers to build with: address,undefined or thread")

add_compile_definitions(_GNU_SOURCE)
add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith
                    -Wcast-qual -Wwrite-strings -Wvla -Wundef -Wimplicit-fallthrough -fno-strict-aliasing)
# Otherwise, {0} would clear only the first member of a union, and no padding. clang always clears all of it.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
# Unlike gcc, clang reports a short initializer inside a designated one, where leaving the rest zero is intended.
add_compile_options($<$<C_COMPILER_ID:Clang>:-Wno-missing-field-initializers>)
# Programs name their sources from the root of the tree. In scripts/build.sh, ccache makes the paths begin with ../../.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=../../=)
if(AREG_CHECK_SLOW)
    add_compile_definitions(AREG_CHECK_SLOW)
endif()
# Not every compiler has these defaults of Debian's. Debug packages need the id, and LD_LIBRARY_PATH the new tags.
add_link_options(LINKER:--build-id,--enable-new-dtags)
if(AREG_SANITIZE)
    add_compile_options(-fsanitize=${AREG_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    add_link_options(-fsanitize=${AREG_SANITIZE})
else()
    # Debian's hardening. _FORTIFY_SOURCE needs optimisation, and a level that the compiler or CFLAGS set is kept.
    add_compile_options(-fstack-protector-strong -fstack-clash-protection)
    add_link_options(LINKER:-z,relro,-z,now,--as-needed)
    set(CMAKE_REQUIRED_FLAGS -O2)
    check_c_source_compiles("int main(void) { return _FORTIFY_SOURCE; }" AREG_HAS_FORTIFY_LEVEL)
    if(NOT AREG_HAS_FORTIFY_LEVEL)
        add_compile_options("$<$<CONFIG:Release,RelWithDebInfo,MinSizeRel>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2>")
    endif()
endif()
# Optimisation across files saves a twentieth of a small operation. It makes links slow, so the objects also have
# ordinary code, and only targets with the property AREG_LTO use it. Without -fexceptions in all files, it would drop
# the clean-ups of a thread that is cancelled in another file's system call.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_C_COMPILER_ID STREQUAL GNU)
    set(AREG_LTO_OPTIONS -flto -ffat-lto-objects -fno-plt -fexceptions)
    add_link_options($<IF:$<BOOL:$<TARGET_PROPERTY:AREG_LTO>>,-flto=auto,-fno-lto>)
endif()
if(AREG_FUZZ)
    # Each fuzzer adds -fsanitize=fuzzer itself, which brings libFuzzer's main().
    add_compile_options(-fsanitize=fuzzer-no-link)
    add_link_options(-fsanitize=fuzzer-no-link)
endif()

# tests/tiers.cmake names the files for the counters of each test. Other runs write none.
function(areg_count_coverage library)
    target_compile_options(${library} PRIVATE -fprofile-instr-generate=/dev/null -fcoverage-mapping
                           -fcoverage-compilation-dir=. "SHELL:-mllvm -runtime-counter-relocation")
    target_link_options(${library} INTERFACE -fprofile-instr-generate)
endfunction()

# areg_folder([PLANTED] [PROGRAM name] [SUBFOLDERS ...] [EXCEPT a.c ...] [LIBRARIES ...]): all C files of the current
# folder as a static library; that of net/link is called areg_net_link.
#   PROGRAM  main.c is left out of the library, and becomes this program in bin/.
#   PLANTED  also areg_net_link_planted: the same sources with the planted bugs of core/plant.h, for the simulator. No
#            program links both.
function(areg_folder)
    cmake_parse_arguments(ARG "PLANTED" "PROGRAM" "SUBFOLDERS;EXCEPT;LIBRARIES" ${ARGN})
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    string(REPLACE "/" "_" name areg_${folder})
    list(TRANSFORM ARG_SUBFOLDERS APPEND /*.c)
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c ${ARG_SUBFOLDERS})
    list(REMOVE_ITEM sources main.c ${ARG_EXCEPT})
    add_library(${name} STATIC ${sources})
    target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
    target_link_libraries(${name} PUBLIC ${ARG_LIBRARIES})
    if(folder MATCHES "^(core|codec|net|client|reconfig/placement|reconfig/health|server|gateway)")
        target_compile_options(${name} PRIVATE ${AREG_LTO_OPTIONS})
    endif()
    if(ARG_PLANTED AND PROJECT_IS_TOP_LEVEL)
        add_library(${name}_planted STATIC ${sources})
        target_compile_definitions(${name}_planted PUBLIC AREG_PLANTED PRIVATE AREG_CHECK_SLOW)
        foreach(library ${ARG_LIBRARIES})
            if(TARGET ${library}_planted)
                set(library ${library}_planted)
            endif()
            target_link_libraries(${name}_planted PUBLIC ${library})
        endforeach()
    endif()
    foreach(library ${name} ${name}_planted)
        if(AREG_COVERAGE AND TARGET ${library} AND NOT folder MATCHES "^(sim|lab)")
            areg_count_coverage(${library})
        endif()
    endforeach()
    if(ARG_PROGRAM)
        add_executable(${ARG_PROGRAM} main.c)
        set_target_properties(${ARG_PROGRAM} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin
                              INSTALL_RPATH "$ORIGIN/../${CMAKE_INSTALL_LIBDIR}")
        target_link_libraries(${ARG_PROGRAM} PRIVATE ${name})
        install(TARGETS ${ARG_PROGRAM} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
    endif()
endfunction()
