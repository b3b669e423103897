areg_folder(log SOURCES append.c log.c part.c read.c trim.c LIBRARIES areg_core)
