pkg_check_modules(S3_LIBRARIES REQUIRED IMPORTED_TARGET expat gnutls jansson libcrypto>=3.0 libisal)
areg_folder(PROGRAM areg-s3 SUBFOLDERS protocol operations
            LIBRARIES areg_client_cli libareg areg_net_daemon PkgConfig::S3_LIBRARIES)
