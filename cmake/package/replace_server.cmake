# CPack runs this after it has staged the files. It puts the program CPACK_PERDURE_SERVER in place of the server.
set(staged ${CPACK_TEMPORARY_DIRECTORY}/ALL_COMPONENTS_IN_ONE/usr/bin/perdure)
execute_process(COMMAND strip -o ${staged} ${CPACK_PERDURE_SERVER} COMMAND_ERROR_IS_FATAL ANY)
