# CPack runs this after it has staged the files. Those in CPACK_PERDURE_REPLACEMENTS take their places below /usr.
execute_process(COMMAND cp -R ${CPACK_PERDURE_REPLACEMENTS}/. ${CPACK_TEMPORARY_DIRECTORY}/ALL_COMPONENTS_IN_ONE/usr
                COMMAND_ERROR_IS_FATAL ANY)
