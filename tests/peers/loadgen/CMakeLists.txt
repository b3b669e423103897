# A separate project, because the other stores' libraries are optional. Each script builds only its own target.
cmake_minimum_required(VERSION 4.4)
project(peers LANGUAGES C)

find_package(Threads REQUIRED)
add_compile_definitions(_GNU_SOURCE)
add_compile_options(-std=c23 -O2 -g -Wall -Wextra -Wshadow -Werror)

function(load_generator name)
    add_executable(load_${name} main.c usage.c ${ARGN})
    target_link_libraries(load_${name} Threads::Threads)
endfunction()

load_generator(areg areg.c)
target_include_directories(load_areg PRIVATE ../../../include)
target_link_libraries(load_areg ${AREG_LIBRARY})

load_generator(api api.c http.c tcp.c)
load_generator(etcd etcd.c grpc.c tcp.c)
load_generator(redis redis.c tcp.c)

load_generator(s3 s3.c http.c tcp.c)
target_link_libraries(load_s3 sodium)

load_generator(ceph ceph.c)
target_link_libraries(load_ceph rados)

add_executable(floor_server floor_server.c)
load_generator(floor floor.c tcp.c)
target_link_libraries(load_floor isal)
add_dependencies(load_floor floor_server)
