areg_unit_tests(LIBRARIES areg_net_crypto Threads::Threads)
areg_threads_test(unit.net.crypto.cipher)
target_link_options(test_net_crypto_cipher PRIVATE -Wl,--export-dynamic-symbol=CRYPTO_zalloc)
target_link_options(test_net_crypto_sealed PRIVATE -Wl,--wrap=lane_seal,--wrap=lane_open)
