# The host's end of connections has a folder of its own, so that nothing of ZeroMQ gets into libareg.
pkg_check_modules(ZMQ REQUIRED IMPORTED_TARGET libzmq)
areg_folder(LIBRARIES areg_net_socket PkgConfig::ZMQ)
