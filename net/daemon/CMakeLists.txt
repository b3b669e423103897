# What aregd and areg-s3 share as services: the log, the page of metrics, and notices to systemd.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.71)
areg_folder(LIBRARIES areg_net_server areg_core_text PkgConfig::MICROHTTPD)
