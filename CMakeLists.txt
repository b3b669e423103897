cmake_minimum_required(VERSION 3.25)
project(areg VERSION 0.1.0 LANGUAGES C)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(AregTargets)
include(AregInstall)
option(BUILD_TESTING "Also build the tests" ON)
enable_testing()

# Floors of the architecture, lowest first: a folder may use only those before it in this list. The exact table is
# checked by tests/tidy.
foreach(folder core text codec wire history link store secure dap reconfig reconfig/plan client client/log server
               worker net settings cli client/lib client/cli server/daemon reconfig/cli sim lab tests)
    if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt)
        add_subdirectory(${folder})
    endif()
endforeach()

areg_install_package()
