# Boost.Beast's HTTP/1 parser as a static library, for `USES beast`.
#
# Beast is compiled apart from engine/http because it keeps its table of header names in a
# static variable, and the engine's archives hold no global state (tests/symbols.py).
# <boost/beast/src.hpp> would also compile WebSocket, zlib and most of Asio.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/beast.cpp CONTENT [[
#define BOOST_BEAST_SOURCE
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/core/impl/string.ipp>
#include <boost/beast/http/detail/basic_parser.ipp>
#include <boost/beast/http/detail/rfc7230.ipp>
#include <boost/beast/http/impl/basic_parser.ipp>
#include <boost/beast/http/impl/error.ipp>
#include <boost/beast/http/impl/field.ipp>
#include <boost/beast/http/impl/rfc7230.ipp>
#include <boost/beast/http/impl/verb.ipp>
]])
add_library(beast STATIC ${CMAKE_BINARY_DIR}/beast.cpp)
# engine/http/h1_codec.cpp defines the same macros, and says why.
target_compile_definitions(beast PRIVATE BOOST_BEAST_SEPARATE_COMPILATION BOOST_NO_CXX11_HDR_SYSTEM_ERROR
                                         BOOST_DISABLE_PRAGMA_MESSAGE)
set(LIB_beast beast)
