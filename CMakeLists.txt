cmake_minimum_required(VERSION 4.4)
project(areg LANGUAGES C)

# include/areg.h states the version. project() is not told: it would give the version to a parent project without one.
file(STRINGS include/areg.h version_lines REGEX "^#define AREG_VERSION_(MAJOR|MINOR|PATCH) ")
string(REGEX MATCHALL "[0-9]+" version_numbers "${version_lines}")
list(JOIN version_numbers . AREG_VERSION)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/areg.h)

include(scripts/cmake/AregTargets.cmake)

# The order of the architecture: a folder may include only the folders before it. tests/tidy reads this list.
set(AREG_FOLDERS
    core core/text core/os core/cli
    codec
    net/wire net/link net/crypto net/socket net/server net/daemon
    client/dap client/engine client/runner client/map client/log client/txn client/call
    client/port client/backup client/lib client/cli client/cli/commands
    reconfig/placement reconfig/health
    server/store server/dap server/replica server/tasks server/daemon
    reconfig/plan reconfig/run reconfig/cli reconfig/cli/commands
    gateway
    sim/history sim sim/scenario
    lab)
set(folders ${AREG_FOLDERS} tests)
if(PROJECT_IS_TOP_LEVEL)
    option(BUILD_TESTING "Also build the tests" ON)
    enable_testing()
else()
    # Inside another project (FetchContent, add_subdirectory), only the library is built.
    list(FILTER folders INCLUDE REGEX "^(core|codec|net|client)")
    list(FILTER folders EXCLUDE REGEX "^(net/server|net/daemon|client/cli)")
endif()
foreach(folder ${folders})
    add_subdirectory(${folder})
endforeach()

include(scripts/cmake/AregInstall.cmake)
