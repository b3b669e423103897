pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

areg_unit_tests(LIBRARIES areg_codec PkgConfig::XXHASH)
# The test's own malloc() fails when it is told to.
target_link_options(test_codec_codec PRIVATE -Wl,--wrap=malloc)
