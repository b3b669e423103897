# What every target of the project shares: language, warnings, sanitizers; and the functions that declare one folder's
# library and program, or the public library.

include(GNUInstallDirs)
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

option(AREG_CHECK_SLOW "Also assert invariants that take more than constant time" OFF)
option(AREG_FUZZ "Instrument for libFuzzer and build the fuzzers (clang)" OFF)
set(AREG_SANITIZE "" CACHE STRING "Sanitizers to build with: address,undefined or thread")

find_program(AREG_CCACHE ccache)
mark_as_advanced(AREG_CCACHE)
if(AREG_CCACHE AND NOT CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER ${AREG_CCACHE})
endif()

add_compile_definitions(_GNU_SOURCE)
add_compile_options(-Wall -Wextra -Werror -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith
                    -Wcast-qual -Wwrite-strings -Wvla -Wundef -Wimplicit-fallthrough -fno-strict-aliasing)
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(AREG_CHECK_SLOW)
    add_compile_definitions(AREG_CHECK_SLOW)
endif()
if(AREG_SANITIZE)
    add_compile_options(-fsanitize=${AREG_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    add_link_options(-fsanitize=${AREG_SANITIZE})
endif()
if(AREG_FUZZ)
    # Each fuzzer adds -fsanitize=fuzzer itself, which brings libFuzzer's main().
    add_compile_options(-fsanitize=fuzzer-no-link)
    add_link_options(-fsanitize=fuzzer-no-link)
endif()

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
    if(ARG_PLANTED)
        add_library(${name}_planted STATIC ${sources})
        target_compile_definitions(${name}_planted PUBLIC AREG_PLANTED PRIVATE AREG_CHECK_SLOW)
        foreach(library ${ARG_LIBRARIES})
            if(TARGET ${library}_planted)
                set(library ${library}_planted)
            endif()
            target_link_libraries(${name}_planted PUBLIC ${library})
        endforeach()
    endif()
    if(ARG_PROGRAM)
        add_executable(${ARG_PROGRAM} main.c)
        set_target_properties(${ARG_PROGRAM} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin
                              INSTALL_RPATH "$ORIGIN/../${CMAKE_INSTALL_LIBDIR}")
        target_link_libraries(${ARG_PROGRAM} PRIVATE ${name})
        install(TARGETS ${ARG_PROGRAM} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
    endif()
endfunction()

# areg_public_library(SOURCES a.c ... [LIBRARIES ...]): the target libareg: libareg.so, its SONAME, and its installation
# with areg.h. Programs of the tree link libareg; a consumer outside links areg::areg.
function(areg_public_library)
    cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
    add_library(libareg SHARED ${ARG_SOURCES})
    set_target_properties(libareg PROPERTIES OUTPUT_NAME areg EXPORT_NAME areg VERSION ${PROJECT_VERSION}
                          SOVERSION ${PROJECT_VERSION_MAJOR} LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)
    target_include_directories(libareg PRIVATE ${PROJECT_SOURCE_DIR}
                               PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                      $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
    target_link_libraries(libareg PRIVATE ${ARG_LIBRARIES})
    add_library(areg::areg ALIAS libareg)
    install(TARGETS libareg EXPORT aregTargets LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
endfunction()
