cmake_minimum_required(VERSION 3.25)
project(areg VERSION 0.1.0 LANGUAGES C)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/scripts/cmake)
include(AregTargets)
include(AregInstall)
option(BUILD_TESTING "Also build the tests" ON)
enable_testing()

# The order of the architecture: a folder may include only the folders before it. tests/tidy reads this list.
set(AREG_FOLDERS
    core core/text core/os core/cli
    codec
    net/wire net/link net/crypto net/socket net/server
    client/dap client/engine client/log client/lib client/cli client/cli/commands
    server/store server/dap server/replica server/tasks server/daemon
    reconfig/plan reconfig/cli reconfig/cli/commands
    sim/history sim sim/scenario
    lab)
foreach(folder ${AREG_FOLDERS} tests)
    add_subdirectory(${folder})
endforeach()

areg_install_package()
