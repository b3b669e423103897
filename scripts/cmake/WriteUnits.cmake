# Write the systemd units into the folder OUTPUT, for programs that are linked with LIBRARY.
#
# Debian 12's ISA-L for arm64 has text relocations, so the loader must write to its code. MemoryDenyWriteExecute forbids
# that, and the programs could not start.
cmake_minimum_required(VERSION 4.4)
execute_process(COMMAND ${READELF} --dynamic ${LIBRARY} OUTPUT_VARIABLE dynamic_section ERROR_QUIET)
foreach(unit aregd.service areg-s3.service areg-gateway.service areg-backup.service areg-backup.timer)
    file(READ ${CMAKE_CURRENT_LIST_DIR}/../../configs/systemd/${unit} text)
    if(dynamic_section MATCHES TEXTREL)
        string(REPLACE "MemoryDenyWriteExecute=yes" "# No MemoryDenyWriteExecute=, because ISA-L has text relocations."
               text "${text}")
    endif()
    file(WRITE ${OUTPUT}/${unit} "${text}")
endforeach()

# The unit for each of several hosts on a machine differs in its folders.
file(READ ${OUTPUT}/aregd.service text)
string(REPLACE "/etc/areg" "/etc/areg/%i" text "${text}")
string(REPLACE "Description=areg host" "Description=areg host %i" text "${text}")
string(REPLACE "RuntimeDirectory=areg" "RuntimeDirectory=areg-%i" text "${text}")
string(REPLACE "systemctl edit aregd" "systemctl edit aregd@" text "${text}")
# Only root can write on a new file system. mkdir leaves an existing directory or link as it is.
string(REPLACE "ExecStart=" [=[
# The host must pass the folder above its own, too. "scp -r" may have created it for root alone.
ExecStartPre=-+/usr/bin/find /etc/areg -maxdepth 0 ! -perm /go=x -exec chgrp ${USER} {} + -exec chmod g+x {} +
# A new disk gets its data directory, if it is mounted.
ExecStartPre=-+/bin/sh -c 'disk=$$(sed -n "s/^storage.*mount = .//; T; s/.;.*//p" /etc/areg/%i/aregd.conf); \
    ! mountpoint -q "$$disk" || [ -e "$$disk/areg" ] || { mkdir -m 700 "$$disk/areg" && chown -h areg: "$$disk/areg"; }'
ExecStart=]=] text "${text}")
file(WRITE ${OUTPUT}/aregd@.service "${text}")
