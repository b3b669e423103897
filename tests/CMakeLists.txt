# What measures is no test.
add_subdirectory(bench)
if(NOT BUILD_TESTING)
    return()
endif()

# All that runs under the thread sanitizer.
add_custom_target(threads_tests)

# One folder for each kind of test; each folder under unit/ declares its own.
foreach(folder core text codec wire history link store secure dap reconfig reconfig/plan client client/log server
               worker net settings cli client/lib client/cli server/daemon reconfig/cli sim lab)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/CMakeLists.txt)
        add_subdirectory(unit/${folder})
    endif()
endforeach()
foreach(kind sim fault fuzz model cluster tidy install)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt)
        add_subdirectory(${kind})
    endif()
endforeach()
