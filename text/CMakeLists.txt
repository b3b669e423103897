areg_folder(text SOURCES escape.c json.c json_reader.c suggest.c units.c LIBRARIES areg_core)
