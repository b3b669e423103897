# Every test has a tier. scripts/test.sh names no test: it selects them by their labels.
#
#   quick  needs no real cluster, and at most a few seconds            scripts/test.sh
#   smoke  each feature once, on real processes                        scripts/test.sh
#   suite  the rest of what every change must pass                     scripts/test.sh --all
#   long   larger sizes, more rounds, and repetitions of other tests   scripts/test.sh --full
#   soak   random faults for AREG_TEST_SECONDS                         scripts/test.sh --soak
#
# The first two may use only the packages of the build. CTest sees the last two only with `-C all`, so that a plain
# `ctest` does not take hours.
#
# A test with real processes waits for most of its time. So each core has three slots, and a test takes one of them.

# areg_test(NAME TIER [OPTION...] COMMAND ...)
#   ALONE                no other test runs beside it: it keeps all cores busy, or counts requests that delays repeat
#   BUSY                 it keeps a core busy, so it takes three slots; so does every long test
#   NO_SANITIZER         the presets with sanitizers leave it out
#   LONG_WITH_SANITIZER  in those presets, its tier is long
#   THREADS              the thread sanitizer's preset runs it, even with NO_SANITIZER
#   BUILD preset         it uses the programs in build/PRESET, which scripts/test.sh then builds
#   TIMEOUT seconds      default: 900; three hours for a long test, and none for a soak
#   ENVIRONMENT ...
# A test that exits with 77 is skipped.
function(areg_test name tier)
    cmake_parse_arguments(PARSE_ARGV 2 arg "ALONE;BUSY;NO_SANITIZER;LONG_WITH_SANITIZER;THREADS" "BUILD;TIMEOUT"
                          "ENVIRONMENT;COMMAND")
    if(NOT tier MATCHES "^(quick|smoke|suite|long|soak)$" OR arg_UNPARSED_ARGUMENTS)
        message(FATAL_ERROR "the test ${name} has an unknown tier or option: ${tier} ${arg_UNPARSED_ARGUMENTS}")
    endif()
    if(AREG_SANITIZE AND arg_LONG_WITH_SANITIZER)
        set(tier long)
    endif()
    if(arg_TIMEOUT)
        set(timeout ${arg_TIMEOUT})
    elseif(tier STREQUAL "soak")
        set(timeout 0)
    elseif(tier STREQUAL "long")
        set(timeout 10800)
    else()
        set(timeout 900)
    endif()
    if(CMAKE_CROSSCOMPILING)
        math(EXPR timeout "10 * ${timeout}") # It runs under qemu.
        list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
        list(APPEND arg_ENVIRONMENT "AREG_EMULATOR=${emulator}") # for the programs that the test starts
    endif()
    if(AREG_COVERAGE)
        # With %c, the counters are a mapped file, so they survive kill -9. With %m, a program's processes share it.
        list(APPEND arg_ENVIRONMENT LLVM_PROFILE_FILE=${PROJECT_BINARY_DIR}/counters/${name}/%m%c.profraw)
    endif()

    if(arg_BUSY OR tier MATCHES "long|soak" OR CMAKE_CROSSCOMPILING)
        set(slot_count 3)
    elseif(AREG_SANITIZE)
        set(slot_count 2)
    else()
        set(slot_count 1)
    endif()

    set(labels ${tier})
    if(tier MATCHES "long|soak")
        set(configurations CONFIGURATIONS all)
    endif()
    if(arg_NO_SANITIZER)
        list(APPEND labels no_sanitizer)
    endif()
    if(arg_THREADS)
        list(APPEND labels threads)
    endif()
    if(arg_BUILD)
        list(APPEND labels needs_${arg_BUILD})
    endif()
    add_test(NAME ${name} ${configurations} COMMAND ${arg_COMMAND})
    set_tests_properties(${name} PROPERTIES LABELS "${labels}" RUN_SERIAL ${arg_ALONE} TIMEOUT ${timeout}
                         PROCESSORS ${slot_count} ENVIRONMENT "${arg_ENVIRONMENT}" SKIP_RETURN_CODE 77)
endfunction()
