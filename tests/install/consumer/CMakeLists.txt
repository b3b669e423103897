# The smallest project that uses areg. It was written for release 0.1.0.
cmake_minimum_required(VERSION 3.13)
project(consumer LANGUAGES C CXX)

find_package(areg 0.1 REQUIRED)

add_executable(consumer_c main.c)
target_link_libraries(consumer_c PRIVATE areg::areg)

add_executable(consumer_cc main.cc)
target_link_libraries(consumer_cc PRIVATE areg::areg)
