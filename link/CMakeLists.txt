areg_folder(link
    SOURCES incoming.c link.c outgoing.c pulse.c room.c throttle.c window.c
    LIBRARIES areg_wire areg_core
    PLANTED)
