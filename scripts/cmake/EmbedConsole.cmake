# Write the files of the console in FOLDER into OUTPUT, as the table of gateway/api/console.h.
cmake_minimum_required(VERSION 4.4)
set(type.html "text/html; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.svg "image/svg+xml")

file(GLOB names RELATIVE ${FOLDER} ${FOLDER}/*.html ${FOLDER}/*.css ${FOLDER}/*.js ${FOLDER}/*.svg)
list(REMOVE_ITEM names eslint.config.js)
foreach(name ${names})
    cmake_path(GET name EXTENSION LAST_ONLY extension)
    string(MAKE_C_IDENTIFIER "file_${name}" array)
    file(READ ${FOLDER}/${name} digits HEX)
    string(REGEX REPLACE ".." "0x\\0," bytes "${digits}")
    string(APPEND arrays "static const unsigned char ${array}[] = {${bytes}0};\n")
    string(APPEND rows "    {\"${name}\", \"${type${extension}}\", ${array}, sizeof ${array} - 1},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"gateway/api/console.h\"\n${arrays}"
                     "const struct console_file CONSOLE_FILES[] = {\n${rows}    {0},\n};\n")
