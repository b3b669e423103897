# Both cipher libraries are loaded at run time, so only their headers are needed here.
pkg_check_modules(AREG_LIBCRYPTO REQUIRED libcrypto>=3.0)
find_path(AREG_IPSEC_MB_INCLUDE_DIR intel-ipsec-mb.h)

areg_folder(LIBRARIES areg_net_wire areg_core_os areg_core_text ${CMAKE_DL_LIBS})
target_include_directories(areg_net_crypto SYSTEM PRIVATE ${AREG_LIBCRYPTO_INCLUDE_DIRS})
if(AREG_IPSEC_MB_INCLUDE_DIR AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    target_include_directories(areg_net_crypto SYSTEM PRIVATE ${AREG_IPSEC_MB_INCLUDE_DIR})
    target_compile_definitions(areg_net_crypto PRIVATE AREG_HAS_IPSEC_MB)
endif()
