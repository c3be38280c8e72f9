// The heads on which Beast's parser alone would be too strict or too lenient for us.
// h1_server_test.cpp has the request-smuggling cases, sent through a whole server.
#include "engine/http/h1_codec.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace perdure::http::test {
namespace {

// 0 if the head is accepted.
int refusal_of(const std::string& head) {
  const auto request = parse_request(head);
  return request ? 0 : request.error().status;
}
int refusal_of_line(const std::string& line) { return refusal_of(line + "\r\nHost: h\r\n\r\n"); }
int refusal_of_headers(const std::string& lines) {
  return refusal_of("POST / HTTP/1.1\r\nHost: h\r\n" + lines + "\r\n\r\n");
}

// 0 if the head is refused.
int status_in(const std::string& head) {
  const auto response = parse_response(head, false);
  return response ? response->response.status : 0;
}

TEST(H1Codec, BareLineFeedsAndLeadingEmptyLinesAreAccepted) {
  const auto request = parse_request("\n\r\nPUT /a HTTP/1.1\nHost: h\r\nX: y\nEmpty:\n\r\n");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->request.method, "PUT");
  EXPECT_EQ(request->request.target, "/a");
  EXPECT_EQ(request->request.authority, "h");
  EXPECT_EQ(request->request.headers, (io::Headers{{"x", "y"}, {"empty", ""}}));

  const auto response = parse_response("\r\nHTTP/1.1 201 Created\nContent-Length: 3\n\n", false);
  ASSERT_TRUE(response);
  EXPECT_EQ(response->response.status, 201);
  EXPECT_EQ(response->body.bytes, 3U);
}

TEST(H1Codec, SmugglingChecksAlsoHoldWithBareLineFeeds) {
  const std::string start = "POST / HTTP/1.1\nHost: h\n";
  EXPECT_EQ(refusal_of(start + "Content-Length: 4\nTransfer-Encoding: chunked\n\n"), 400);
  EXPECT_EQ(refusal_of(start + "Content-Length: 4\nContent-Length: 4\n\n"), 400);
  EXPECT_EQ(refusal_of(start + "Transfer-Encoding: chunked\nTransfer-Encoding: chunked\n\n"), 501);
  EXPECT_EQ(refusal_of(start + "Content-Length : 4\n\n"), 400);
}

TEST(H1Codec, ABareCarriageReturnEndsNoLine) {
  EXPECT_EQ(refusal_of_headers("X: y\rContent-Length: 4"), 400);
  EXPECT_EQ(refusal_of_headers("X: y\r\r\nContent-Length: 4"), 400);
  EXPECT_EQ(refusal_of_headers("\rContent-Length: 4"), 400);
  EXPECT_EQ(refusal_of_line("\rGET / HTTP/1.1"), 400);
  EXPECT_EQ(status_in("HTTP/1.1 200 OK\rContent-Length: 4\r\n\r\n"), 0);
}

TEST(H1Codec, FoldedValuesAreNotJoined) {
  EXPECT_EQ(refusal_of_headers("X: a\r\n b"), 400);
  EXPECT_EQ(status_in("HTTP/1.1 200 OK\r\nX: a\r\n\tb\r\n\r\n"), 0);
}

TEST(H1Codec, BeastsOwnSizeLimitsDoNotApply) {
  const std::string large = "Content-Length: 5000000000\r\nX: " + std::string(100'000, 'x');
  const auto request = parse_request("POST / HTTP/1.1\r\nHost: h\r\n" + large + "\r\n\r\n");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->body.bytes, 5'000'000'000U);
  EXPECT_EQ(status_in("HTTP/1.1 200 OK\r\n" + large + "\r\n\r\n"), 200);
}

TEST(H1Codec, ATargetIsAPathAnAbsoluteUrlOrAnAsterisk) {
  for (const std::string target :
       {"/", "//a", "/a|{b}?c=\"d\"#e", "/\xc3\xa4", "*", "http://h", "https://u@[::1]:8/a?b"}) {
    EXPECT_EQ(refusal_of_line("GET " + target + " HTTP/1.1"), 0) << target;
  }
  for (const std::string target : {"a", "a/b", "h:80", "?a", "*a", "://h/", "1://h/", "http://",
                                   "http://a\\b/", "http://h#a", "http://a@b@c/", "/a\tb"}) {
    EXPECT_EQ(refusal_of_line("GET " + target + " HTTP/1.1"), 400) << target;
  }
}

TEST(H1Codec, TheRequestLineHasSingleSpacesAndAKnownMethod) {
  EXPECT_EQ(refusal_of_line("GET  / HTTP/1.1"), 400);
  EXPECT_EQ(refusal_of_line("GET /  HTTP/1.1"), 400);
  EXPECT_EQ(refusal_of_line("GET / HTTP/1.1 "), 400);
  EXPECT_EQ(refusal_of_line("GET /a b HTTP/1.1"), 400);
  EXPECT_EQ(refusal_of_line("get / HTTP/1.1"), 400);
  EXPECT_EQ(refusal_of_line("GET / HTTP/1.10"), 505);
}

TEST(H1Codec, ConnectionIsAListOfTokens) {
  EXPECT_EQ(refusal_of_headers("Connection:"), 0);
  EXPECT_EQ(refusal_of_headers("Connection: ,Keep-Alive,, TE ,"), 0);
  // A proxy might read "close" in these, or might not.
  EXPECT_EQ(refusal_of_headers("Connection: keep-alive close"), 400);
  EXPECT_EQ(refusal_of_headers("Connection: close;x"), 400);
}

TEST(H1Codec, StatusLinesOfLenientServersAreAccepted) {
  for (const std::string line : {"HTTP/1.1 200", "HTTP/1.1 200 ", "HTTP/1.0  200  OK",
                                 "HTTP/1.1   200", "HTTP/1.1 200 \xe4\tb"}) {
    EXPECT_EQ(status_in(line + "\r\n\r\n"), 200) << line;
    EXPECT_EQ(status_in(line + "\n\n"), 200) << line;
  }
}

TEST(H1Codec, OtherStatusLinesAreRefused) {
  for (const std::string line :
       {"HTTP/1.1", "HTTP/1.1      ", "HTTP/1.1 20", "HTTP/1.1 099 x", "HTTP/1.1 0200 x",
        "HTTP/1.1 2000", "HTTP/1.1 200OK", "HTTP/1.2 200 OK", "HTTP/1.1 200 \x01", "x"}) {
    EXPECT_EQ(status_in(line + "\r\n\r\n"), 0) << line;
  }
}

TEST(H1Codec, ResponsesGetTheSameFramingChecks) {
  for (const std::string lines :
       {"Content-Length: 4\r\nContent-Length: 4", "Content-Length: 4, 4",
        "Content-Length: 4\r\nTransfer-Encoding: chunked",
        "Transfer-Encoding: gzip\r\nContent-Length: 4", "Transfer-Encoding: gzip, chunked"}) {
    EXPECT_EQ(status_in("HTTP/1.1 200 OK\r\n" + lines + "\r\n\r\n"), 0) << lines;
  }
}

}  // namespace
}  // namespace perdure::http::test
