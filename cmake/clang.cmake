# Settings for clang, which only clang-tidy and libFuzzer use. Releases are built with g++.

add_compile_options(-w)  # The warning flags are chosen for g++, and that build enforces them.

# g++ defines this macro and clang 19 does not. Fibers need it to announce their stack switches.
if(PERDURE_SANITIZE MATCHES address)
  add_compile_definitions(__SANITIZE_ADDRESS__)
endif()

option(PERDURE_LIBFUZZER "Instrument all code for libFuzzer, and link tests/fuzz with it" OFF)
if(PERDURE_LIBFUZZER)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# clang cannot construct libstdc++ 12's std::string in a constant expression, as the codec in
# engine/wire does: the constructor assigns to an inactive union member through a reference.
# A copy of the header that assigns by index goes first on the include path.
find_file(BASIC_STRING_HEADER bits/basic_string.h
          PATHS ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} NO_DEFAULT_PATH)
if(BASIC_STRING_HEADER)
  file(READ ${BASIC_STRING_HEADER} header)
  string(REGEX REPLACE "for \\(_CharT& __c : _M_local_buf\\)[ \t\n]+__c ="
         "for (size_type __i = 0; __i <= _S_local_capacity; ++__i)\n _M_local_buf[__i] ="
         header "${header}")
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/libstdcxx/bits/basic_string.h CONTENT "${header}")
  add_compile_options("SHELL:-isystem ${CMAKE_BINARY_DIR}/libstdcxx")
endif()
