pkg_check_modules(AREG_ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(AREG_XXHASH REQUIRED libxxhash>=0.8.0) # XXH3 is stable since then; its header only: see xxh3.h

areg_folder(EXCEPT xxh3_avx2.c LIBRARIES areg_core PkgConfig::AREG_ISAL)
target_include_directories(areg_codec SYSTEM PRIVATE ${AREG_XXHASH_INCLUDE_DIRS})

if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    target_sources(areg_codec PRIVATE xxh3_avx2.c)
    set_source_files_properties(xxh3_avx2.c PROPERTIES COMPILE_OPTIONS -mavx2)
    target_compile_definitions(areg_codec PUBLIC AREG_XXH3_AVX2)
endif()
