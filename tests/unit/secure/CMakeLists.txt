areg_unit_test(secure cipher THREADS LIBRARIES areg_secure)
target_link_options(test_secure_cipher PRIVATE -Wl,--export-dynamic-symbol=CRYPTO_zalloc)
areg_unit_test(secure key_file LIBRARIES areg_secure)
