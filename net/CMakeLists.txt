pkg_check_modules(ZMQ REQUIRED IMPORTED_TARGET libzmq)

# The client's end. The host's end, in a library of its own: nothing of ZeroMQ gets into libareg.
areg_folder(net
    SOURCES dealers.c descriptor.c handshake.c keyring.c lookup.c stream.c zmtp.c
    LIBRARIES areg_core areg_secure areg_wire Threads::Threads)
areg_folder(router
    SOURCES door.c frames.c gate.c listener.c router.c socket.c
    LIBRARIES areg_net PkgConfig::ZMQ)
