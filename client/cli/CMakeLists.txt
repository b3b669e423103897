# program.c calls libareg: programs that use it must link that, too.
areg_folder(LIBRARIES areg_core_cli areg_net_crypto)
# The programs that link libareg.so cannot call its copy.
target_sources(areg_client_cli PRIVATE ../lib/where.c)
