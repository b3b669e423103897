pkg_check_modules(S3_LIBRARIES REQUIRED IMPORTED_TARGET expat gnutls jansson libcrypto>=3.0 libisal)
areg_folder(PROGRAM areg-s3 SUBFOLDERS s3 s3/protocol s3/operations
            LIBRARIES areg_client_cli libareg areg_net_daemon PkgConfig::S3_LIBRARIES)
