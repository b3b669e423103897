pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
areg_folder(core
    SOURCES access.c address.c allow.c buffer.c bytes.c check.c cluster.c code.c codes/grid.c codes/ldr.c codes/repl.c
            codes/rs.c config.c digest.c error.c key.c key_page.c lineage.c quorum.c tag.c
    LIBRARIES PkgConfig::SODIUM)
