# Another project that builds areg as a part of itself: from the git repository AREG_URL, or else from the
# folder AREG_FOLDER. It checks that areg leaves its settings alone, and adds only the library.
cmake_minimum_required(VERSION 4.4)
project(parent LANGUAGES C)

set(settings BUILD_TESTING CMAKE_BUILD_TYPE CMAKE_C_FLAGS CMAKE_C_STANDARD CMAKE_C_COMPILER_LAUNCHER
    CMAKE_EXE_LINKER_FLAGS CMAKE_EXPORT_COMPILE_COMMANDS CMAKE_MODULE_PATH CMAKE_POSITION_INDEPENDENT_CODE
    CMAKE_PROJECT_VERSION SODIUM_FOUND)
foreach(name ${settings})
    set(${name}_before "${${name}}")
endforeach()
set(CMAKE_COMPILE_WARNING_AS_ERROR ON)

if(AREG_URL)
    include(FetchContent)
    FetchContent_Declare(areg GIT_REPOSITORY ${AREG_URL} GIT_TAG main)
    FetchContent_MakeAvailable(areg)
else()
    add_subdirectory(${AREG_FOLDER} areg)
endif()

foreach(name ${settings})
    if(NOT "${${name}}" STREQUAL "${${name}_before}")
        message(FATAL_ERROR "areg has set ${name} to ${${name}}")
    endif()
endforeach()

get_directory_property(areg_folder SUBDIRECTORIES)
get_directory_property(folders DIRECTORY ${areg_folder} SUBDIRECTORIES)
foreach(folder ${areg_folder} ${folders})
    get_directory_property(tests DIRECTORY ${folder} TESTS)
    if(tests)
        message(FATAL_ERROR "areg has added the tests ${tests}")
    endif()
    get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
    foreach(target ${targets})
        get_target_property(type ${target} TYPE)
        get_target_property(is_strict ${target} COMPILE_WARNING_AS_ERROR)
        get_target_property(options ${target} COMPILE_OPTIONS)
        if(NOT target MATCHES "^(areg_.*|libareg)$" OR NOT type MATCHES "_LIBRARY$" OR target MATCHES "_planted$")
            message(FATAL_ERROR "areg has added the target ${target}")
        elseif(is_strict OR -Werror IN_LIST options)
            message(FATAL_ERROR "a warning would stop the build of ${target}")
        endif()
    endforeach()
endforeach()

add_executable(app ../consumer/main.c)
target_link_libraries(app PRIVATE areg::areg)
