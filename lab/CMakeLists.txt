# The commit that the tree is at, which every run of an experiment notes.
set(revision_file ${PROJECT_BINARY_DIR}/generated/revision.c)
add_custom_target(areg_revision BYPRODUCTS ${revision_file}
    COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DOUTPUT=${revision_file}
            -P ${PROJECT_SOURCE_DIR}/scripts/cmake/WriteRevision.cmake)

areg_folder(PROGRAM areg-lab SUBFOLDERS cluster experiment load remote report scale simulator
            LIBRARIES areg_sim_scenario areg_client_cli libareg areg_net_crypto)
target_sources(areg_lab PRIVATE ${revision_file})
add_dependencies(areg_lab areg_revision)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/configs/experiments DESTINATION ${CMAKE_INSTALL_DATADIR}/areg
        FILES_MATCHING PATTERN "*.cfg")
install(FILES ${PROJECT_SOURCE_DIR}/configs/tenants.cfg DESTINATION ${CMAKE_INSTALL_DATADIR}/areg)
# The Python program that draws figures and compares runs.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/python/areg_lab DESTINATION ${CMAKE_INSTALL_DATADIR}/areg/python
        FILES_MATCHING PATTERN "*.py" PATTERN "__pycache__" EXCLUDE)
