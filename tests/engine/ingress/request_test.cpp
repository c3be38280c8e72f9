#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "engine/ingress/reply.h"
#include "engine/ingress/route.h"
#include "engine/ingress/target_body.h"
#include "tests/engine/ingress/pretence.h"

namespace tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

const wire::Invoke& last_invoke(const Bench& bench) {
  return std::get<wire::Invoke>(bench.partitions.last.commands.at(0).body);
}
bool has(const PretendExchange& exchange, const std::string& text) {
  return exchange.body.find(text) != std::string::npos;
}

TEST(request, carries_all_that_the_partition_must_know) {
  Bench bench;
  const auto exchange =
      bench.post("/O/k%201/echo?x=1", "input",
                 {{"idempotency-key", "i"}, {"traceparent", "00-1-2-01"}, {"x-a", "b"}});
  ASSERT_EQ(exchange.reply.status, 200) << exchange.body;
  const wire::Invoke& invoke = last_invoke(bench);
  EXPECT_EQ(invoke.target.text(), "O/k 1/echo");
  EXPECT_EQ(invoke.target.handler_type, wire::HandlerType::exclusive);
  EXPECT_EQ(invoke.input, "input");
  EXPECT_EQ(invoke.idempotency_key, "i");
  EXPECT_EQ(invoke.traceparent, "00-1-2-01");
  EXPECT_EQ(invoke.headers.at(0).value, "/O/k%201/echo?x=1");
  EXPECT_EQ(invoke.retention.completion, std::chrono::hours(24));
  EXPECT_NE(invoke.random_seed, 0u);
  EXPECT_FALSE(invoke.due);
  EXPECT_EQ(bench.partitions.last.at, WallTime{});  // the leader stamps it
}

TEST(request, carries_its_scope_and_limit_key) {
  Bench bench;
  const auto limit_key = [&](const std::string& query, io::Headers headers = {}) {
    EXPECT_EQ(bench.post("/restate/scope/t%31/call/O/k/echo" + query, "", std::move(headers))
                  .reply.status,
              200);
    EXPECT_EQ(last_invoke(bench).target.scope, "t1");
    EXPECT_EQ(last_invoke(bench).id.partition_key, 17391977469703564248U);  // as in Restate 1.8.1
    return last_invoke(bench).target.limit_key;
  };
  EXPECT_EQ(limit_key(""), "");
  EXPECT_EQ(limit_key("?Limit-Key=a%2Fb"), "a/b");
  EXPECT_EQ(limit_key("?limit-key=a/"), "a");
  EXPECT_EQ(limit_key("?limit-key=a/b/"), "a/b");
  EXPECT_EQ(limit_key("?limit-key=a", {{"x-restate-limit-key", "b"}}), "b");
  EXPECT_EQ(limit_key("?limit-key=a", {{"x-restate-limit-key", ""}}), "");
  EXPECT_TRUE(has(bench.post("/restate/scope/t/call/G/echo?limit-key=a//b"), "cannot be empty"));
  EXPECT_TRUE(has(bench.post("/restate/scope/t/call/G/echo?limit-key=a/b/c"), "too many path"));
}

TEST(request, with_a_scope_is_refused_until_the_cluster_is_upgraded) {
  Bench bench;
  bench.schemas.is_upgraded = false;
  EXPECT_EQ(bench.post("/restate/scope/t/send/G/echo").reply.status, 409);
  EXPECT_TRUE(bench.partitions.last.commands.empty());
}

TEST(request, with_a_label_is_refused_until_the_cluster_is_upgraded) {
  Bench bench;
  bench.schemas.is_upgraded = false;
  EXPECT_EQ(bench.post("/G/echo/send", "1", {{"x-perdure-label", "a=b"}}).reply.status, 409);
  EXPECT_TRUE(bench.partitions.last.commands.empty());
  EXPECT_EQ(bench.post("/G/echo/send").reply.status, 202);
}

TEST(request, tells_its_path_in_utf8) {
  Bench bench;
  EXPECT_EQ(bench.post("/O/k/echo?x=\xff").reply.status, 200);
  EXPECT_EQ(last_invoke(bench).headers.at(0).value, "/O/k/echo?x=\uFFFD");
}

TEST(request, results_are_kept_as_long_as_service_and_handler_say) {
  Bench bench;
  auto& w = bench.schemas.schema.services.back();
  w.options.workflow_completion_retention = seconds(100);
  w.options.journal_retention = seconds(300);
  bench.post("/W/a/run");
  EXPECT_EQ(last_invoke(bench).retention.completion, seconds(100));
  EXPECT_EQ(last_invoke(bench).retention.journal, seconds(100));  // never longer than the result
  bench.post("/W/a/status");  // no key, so nobody can ask for its result: as long as its journal
  EXPECT_EQ(last_invoke(bench).retention.completion, seconds(300));
  EXPECT_FALSE(last_invoke(bench).idempotency_key);
}

// What is kept finds a second submission by its name; of what is not, its id must tell.
TEST(request, what_is_soon_forgotten_has_an_id_of_its_own) {
  Bench bench;
  const auto has_id = [&] {
    return std::holds_alternative<wire::RequestProducer>(bench.partitions.last.producer);
  };
  bench.post("/G/echo", "1", {{"idempotency-key", "i"}});
  EXPECT_FALSE(has_id());
  bench.post("/G/echo");
  EXPECT_FALSE(has_id());
  bench.schemas.schema.services.front().options.idempotency_retention = seconds(0);
  bench.partitions.errors = {Code::failed};
  EXPECT_EQ(bench.post("/G/echo", "1", {{"idempotency-key", "j"}}).reply.status, 200);
  EXPECT_TRUE(has_id());
  EXPECT_EQ(bench.partitions.submissions, 4);
  bench.post("/G/echo");
  EXPECT_TRUE(has_id());
}

TEST(request, a_call_from_before_the_window_is_submitted_again_with_a_request_id) {
  Bench bench;
  bench.post("/G/echo");
  ASSERT_NE(last_invoke(bench).submitted_at, WallTime());
  bench.partitions.not_before = last_invoke(bench).submitted_at + seconds(3600);
  EXPECT_EQ(bench.post("/G/echo").reply.status, 200);
  EXPECT_TRUE(std::holds_alternative<wire::RequestProducer>(bench.partitions.last.producer));
  EXPECT_EQ(last_invoke(bench).submitted_at, WallTime());
  bench.partitions.errors = {Code::failed};  // The first try may have been applied.
  EXPECT_EQ(bench.post("/G/echo").reply.status, 503);
}

TEST(request, a_plain_call_is_named_by_a_drawn_key) {
  Bench bench;
  bench.post("/G/echo");
  const wire::Invoke first = last_invoke(bench);
  ASSERT_TRUE(first.idempotency_key);
  EXPECT_EQ(first.idempotency_key->size(), 26u);  // an ULID
  bench.post("/G/echo");
  EXPECT_NE(last_invoke(bench).id, first.id);
}

// Half of all partitions are led by this shard.
TEST(request, a_plain_call_stays_near_while_there_is_little_to_do) {
  Bench bench;
  bench.partitions.last_near = ~std::uint64_t{0} / 2;
  const auto near_of_200 = [&](const char* target) {
    int near = 0;
    for (int calls = 0; calls < 200; ++calls) {
      bench.post(target);
      near += last_invoke(bench).id.partition_key <= bench.partitions.last_near ? 1 : 0;
    }
    return near;
  };
  EXPECT_GT(near_of_200("/G/echo"), 180);
  EXPECT_LT(near_of_200("/G/echo/send"), 140);
  bench.options.leave_shard_from = 1;  // the request itself
  EXPECT_GT(near_of_200("/G/echo"), 180) << "the others are of other nodes";
  bench.partitions.others = ingress::Distance::node;
  EXPECT_LT(near_of_200("/G/echo"), 140);
  bench.partitions.others = ingress::Distance::beyond;
  bench.options.leave_node_from = 1;
  EXPECT_LT(near_of_200("/G/echo"), 140);
  bench.partitions.others_are_as_busy = true;
  EXPECT_GT(near_of_200("/G/echo"), 180);
}

TEST(request, a_delay_is_counted_from_now) {
  Bench bench;
  const WallTime before = bench.loop.clock.wall();
  EXPECT_EQ(bench.post("/G/echo/send?delay=1h+30m").reply.status, 202);
  EXPECT_EQ(last_invoke(bench).due, before + std::chrono::minutes(90));
  EXPECT_EQ(bench.post("/G/echo/send?delay=0").reply.status, 202);
  EXPECT_EQ(last_invoke(bench).due, before);
  EXPECT_EQ(bench.post("/G/echo/send?delay=1.5+Days").reply.status, 202);
  EXPECT_EQ(last_invoke(bench).due, before + std::chrono::hours(36));
  EXPECT_TRUE(has(bench.post("/G/echo/send?delay=7000000d"), "year 9999"));
}

// The name is fixed before the first try, so the same record may be submitted again; and
// what an earlier try began is still this caller's own.
TEST(request, submits_the_same_record_until_it_is_taken) {
  Bench bench;
  bench.partitions.errors = {Code::retry_elsewhere, Code::failed, Code::timed_out};
  EXPECT_EQ(bench.post("/G/echo").reply.status, 200);
  EXPECT_EQ(bench.partitions.submissions, 4);
}

// Any other may have been begun already, and its rows must be looked for.
TEST(request, only_the_first_try_of_a_drawn_name_is_surely_unseen) {
  Bench bench;
  bench.partitions.errors = {Code::timed_out, Code::timed_out};
  bench.post("/G/echo");
  EXPECT_EQ(bench.partitions.submissions, 3);
  EXPECT_EQ(bench.partitions.unseen, 1);
  bench.post("/G/echo", "1", {{"idempotency-key", "i"}});
  bench.post("/W/w/run");
  EXPECT_EQ(bench.partitions.unseen, 1);
  bench.post("/O/k/echo/send");
  EXPECT_EQ(bench.partitions.unseen, 2);
}

TEST(request, a_lost_reply_is_not_a_second_caller) {
  Bench bench;
  bench.partitions.errors = {Code::failed};
  bench.partitions.lost_replies = true;
  EXPECT_EQ(bench.post("/W/w/run").reply.status, 200);
  EXPECT_EQ(bench.post("/W/w/run").reply.status, 409);
  bench.partitions.errors = {Code::failed};
  EXPECT_TRUE(has(bench.post("/G/echo/send", "1", {{"idempotency-key", "x"}}), "\"Accepted\""));
}

TEST(request, does_not_wait_long_for_room_on_a_disk) {
  Bench bench;
  bench.partitions.errors = std::deque<Code>(10'000, Code::full);
  const Instant begun = bench.loop.clock.steady();
  const auto exchange = bench.post("/G/echo");
  EXPECT_EQ(exchange.reply.status, 503);
  EXPECT_TRUE(has(exchange, "disk is full")) << exchange.body;
  EXPECT_TRUE(has(exchange, "safe to retry")) << exchange.body;
  EXPECT_LE(bench.loop.clock.steady(), begun + seconds(6));
}

TEST(request, gives_up_and_says_whether_it_is_safe_to_retry) {
  Bench bench;
  bench.options.give_up_after = seconds(2);
  bench.partitions.errors = std::deque<Code>(1000, Code::retry_later);
  auto exchange = bench.post("/G/echo");
  EXPECT_EQ(exchange.reply.status, 503);
  EXPECT_TRUE(has(exchange, "safe to retry")) << exchange.body;
  bench.partitions.errors.back() = Code::retry_later;
  bench.partitions.errors.insert(bench.partitions.errors.begin(), Code::timed_out);
  exchange = bench.post("/G/echo");
  EXPECT_EQ(exchange.reply.status, 503);
  EXPECT_TRUE(has(exchange, "may have been accepted")) << exchange.body;
  EXPECT_LE(bench.loop.clock.steady(), Instant() + std::chrono::hours(1) + seconds(5));
}

TEST(request, waits_for_a_result_as_long_as_it_takes) {
  Bench bench;
  PretendExchange exchange(
      {.method = "POST", .target = "/G/slow", .headers = {{"content-type", "application/json"}}});
  auto ingress = bench.ingress();
  bench.partitions.ending = Code::retry_later;
  bench.loop.scheduler.spawn_root("call", [&] { ingress.serve(exchange); });
  bench.loop.run_for(std::chrono::hours(2));
  EXPECT_FALSE(exchange.answered);
  EXPECT_EQ(ingress.requests(), 1u);
  bench.partitions.end(last_invoke(bench).id, "done");
  bench.loop.run_for(seconds(5));
  EXPECT_TRUE(exchange.answered);
  EXPECT_EQ(exchange.body, "done");
  EXPECT_EQ(ingress.requests(), 0u);
}

// Read as JSON, 32 MB of `{},` would take more than a gigabyte.
TEST(request, a_body_that_names_an_invocation_is_short) {
  Bench bench;
  const std::string body = R"({"target":"invocation","invocationId":"inv_1"})";
  EXPECT_EQ(bench.post("/restate/lookup", body).reply.status, 400);
  EXPECT_EQ(bench.post("/restate/lookup", body + std::string(1 << 20, ' ')).reply.status, 413);
}

// Thousands of clients may each begin a body of megabytes, and never end it.
TEST(request, bodies_that_nobody_has_taken_have_a_limit) {
  Bench bench;
  bench.options.bodies_bytes_max = 150'000;
  auto ingress = bench.ingress();
  const io::Request request{
      .method = "POST", .target = "/G/echo", .headers = {{"content-type", "application/json"}}};
  const auto serve = [&](std::size_t bytes) {
    PretendExchange exchange(request, {std::string(bytes, '1')});
    EXPECT_TRUE(bench.loop.run([&] { ingress.serve(exchange); }));
    return exchange.reply.status;
  };
  EXPECT_EQ(serve(200'000), 429);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(serve(100'000), 200);  // one after the other

  PretendExchange waiting(request, {std::string(100'000, '1')});
  bench.partitions.errors = {Code::retry_later};
  bench.loop.scheduler.spawn_root("waiting", [&] { ingress.serve(waiting); });
  bench.loop.run_for(milliseconds(1));
  EXPECT_EQ(serve(100'000), 429);
  EXPECT_EQ(serve(100), 200);
  bench.loop.run_for(seconds(1));
  EXPECT_EQ(waiting.reply.status, 200);
  EXPECT_EQ(serve(100'000), 200);
}

// Thousands may wait for days, each of them with a body of megabytes.
TEST(request, who_waits_for_a_result_holds_no_body) {
  struct Looking : PretendPartitions {
    using PretendPartitions::PretendPartitions;
    Result<ingress::Admitted> submit(const ingress::Submission& submission, Instant by) override {
      record = &submission.record;
      EXPECT_GT(record->size(), 100'000u);
      return PretendPartitions::submit(submission, by);
    }
    Result<ingress::Answer> await(const wire::InvocationId& id, Instant by) override {
      held = record->capacity();
      return PretendPartitions::await(id, by);
    }
    const std::string* record = nullptr;
    std::size_t held = 1'000'000;
  };
  Bench bench;
  Looking partitions(bench.loop.clock);
  ingress::Ingress ingress(
      {bench.loop.clock, bench.loop.fibers, bench.random, bench.trace, partitions, bench.schemas},
      bench.options);
  PretendExchange exchange(
      {.method = "POST", .target = "/G/slow", .headers = {{"content-type", "application/json"}}},
      {std::string(100'000, '1')});
  EXPECT_TRUE(bench.loop.run([&] { ingress.serve(exchange); }));
  EXPECT_LT(partitions.held, 100u);
}

// Else a few who wait for days, with a megabyte of blanks each, would keep all large bodies out.
TEST(request, who_waits_for_what_its_body_names_holds_no_body) {
  Bench bench;
  bench.options.bodies_bytes_max = 150'000;
  bench.partitions.ending = Code::retry_later;
  auto ingress = bench.ingress();
  bench.post("/G/slow/send");
  const wire::InvocationId slow = last_invoke(bench).id;
  PretendExchange waiting({.method = "POST", .target = "/restate/attach"},
                          {R"({"target":"invocation","invocationId":")" + slow.text() + "\"}" +
                           std::string(100'000, ' ')});
  bench.loop.scheduler.spawn_root("waiting", [&] { ingress.serve(waiting); });
  bench.loop.run_for(seconds(1));
  EXPECT_EQ(ingress.requests(), 1u);
  PretendExchange large(
      {.method = "POST", .target = "/G/echo", .headers = {{"content-type", "application/json"}}},
      {std::string(100'000, '1')});
  EXPECT_TRUE(bench.loop.run([&] { ingress.serve(large); }));
  EXPECT_EQ(large.reply.status, 200);
  bench.partitions.end(slow, "done");
  bench.loop.run_for(seconds(1));
  EXPECT_EQ(waiting.body, "done");
}

// The client is gone: nobody is answered, and the invocation goes on.
TEST(request, stops_waiting_when_the_client_goes_away) {
  Bench bench;
  bench.partitions.ending = Code::cancelled;
  const auto exchange = bench.post("/G/slow");
  EXPECT_FALSE(exchange.answered);
  EXPECT_EQ(bench.partitions.submissions, 1);
}

// Another node led the partition, and a newer build may end invocations in ways of its own.
TEST(request, a_result_that_we_cannot_read_is_an_error) {
  const ingress::Reply reply = ingress::answered({}, {}, {});
  EXPECT_EQ(reply.response.status, 500);
  EXPECT_TRUE(reply.body.contains("cannot decode the result")) << reply.body;
}

TEST(request, a_result_that_was_not_kept_is_said_to_be_gone) {
  Bench bench;
  EXPECT_EQ(
      bench.serve({.method = "GET", .target = "/restate/output/" + wire::InvocationId{}.text()})
          .reply.status,
      404);
}

TEST(request, the_body_comes_in_pieces_and_is_bounded) {
  Bench bench;
  bench.options.body_bytes_max = 5;
  const io::Request request{
      .method = "POST", .target = "/G/echo", .headers = {{"content-type", "application/json"}}};
  EXPECT_EQ(bench.serve(request, {"ab", "cd"}).body, "abcd");
  const auto large = bench.serve(request, {"abc", "def"});
  EXPECT_EQ(large.reply.status, 413);
  EXPECT_TRUE(has(large, "\"code\":413"));
  for (const std::string length : {"6", "99999999999999999999999"}) {  // nobody reads it
    io::Request announced = request;
    announced.headers.push_back({"content-length", length});
    EXPECT_EQ(bench.serve(announced, {"ab"}).reply.status, 413);
  }
  EXPECT_FALSE(bench.serve(request, {"ab", fail(Code::failed, "reset")}).answered);
  EXPECT_EQ(bench.serve(request, {fail(Code::timed_out, "slow")}).reply.status, 500);
}

TEST(request, looks_again_for_the_handler_after_reading_the_body) {
  struct Vanishing : PretendExchange {
    Vanishing(io::Request request, PretendSchemas& schemas)
        : PretendExchange(std::move(request), {"x"}), schemas_(schemas) {}
    Result<std::string> read(Instant deadline) override {
      schemas_.schema.services.clear();
      return PretendExchange::read(deadline);
    }
    PretendSchemas& schemas_;
  };
  Bench bench;
  Vanishing exchange(
      {.method = "POST", .target = "/G/echo", .headers = {{"content-type", "application/json"}}},
      bench.schemas);
  auto ingress = bench.ingress();
  ASSERT_TRUE(bench.loop.run([&] { ingress.serve(exchange); }));
  EXPECT_EQ(exchange.reply.status, 404);
  EXPECT_EQ(bench.partitions.submissions, 0);
}

TEST(request, too_many_at_once_are_turned_away) {
  Bench bench;
  bench.options.requests_max = 0;
  const auto exchange = bench.post("/G/echo");
  EXPECT_EQ(exchange.reply.status, 429);
  EXPECT_EQ(*io::find_header(exchange.reply.headers, "x-restate-error-source"), "ingress");
}

TEST(request, an_awakeable_is_a_signal_with_a_request_id) {
  Bench bench;
  const wire::AwakeableId id{.invocation = {.partition_key = 5, .uuid = {.high = 1, .low = 2}},
                             .signal = 17};
  bench.partitions.errors = {Code::timed_out};
  EXPECT_EQ(bench.post("/restate/awakeables/" + id.text() + "/resolve", "v").reply.status, 202);
  EXPECT_EQ(bench.partitions.submissions, 2);
  EXPECT_TRUE(std::holds_alternative<wire::RequestProducer>(bench.partitions.last.producer));
  auto signal = std::get<wire::Signal>(bench.partitions.last.commands.at(0).body);
  EXPECT_EQ(std::get<wire::Value>(signal.result).content, "v");
  bench.post("/restate/a/" + id.text() + "/reject", "no\xFF");
  signal = std::get<wire::Signal>(bench.partitions.last.commands.at(0).body);
  EXPECT_EQ(std::get<wire::Failure>(signal.result).message, "no\xEF\xBF\xBD");
  EXPECT_EQ(std::get<wire::Failure>(signal.result).code, 500u);
}

TEST(request, a_request_goes_by_the_time_of_its_partition) {
  Bench bench;
  const wire::AwakeableId id{.invocation = {.partition_key = 5, .uuid = {.high = 1, .low = 2}},
                             .signal = 17};
  bench.partitions.not_before = WallTime(std::chrono::years(100));
  EXPECT_EQ(bench.post("/restate/awakeables/" + id.text() + "/resolve", "v").reply.status, 202);
  EXPECT_EQ(bench.partitions.submissions, 2);
  const auto& request = std::get<wire::RequestProducer>(bench.partitions.last.producer);
  EXPECT_EQ(request.first_attempt, bench.partitions.not_before);
}

// It may be there already, under the id that is too old now: another one would double it.
TEST(request, a_request_of_unknown_outcome_is_not_renamed) {
  Bench bench;
  const wire::AwakeableId id{.invocation = {.partition_key = 5, .uuid = {.high = 1, .low = 2}},
                             .signal = 17};
  bench.partitions.not_before = WallTime(std::chrono::years(100));
  bench.partitions.errors = {Code::timed_out};
  EXPECT_EQ(bench.post("/restate/awakeables/" + id.text() + "/resolve", "v").reply.status, 503);
  EXPECT_EQ(bench.partitions.submissions, 2);
}

// A forged id may not reach the system's own signals, such as cancel.
TEST(request, an_awakeable_is_no_way_to_the_systems_signals) {
  Bench bench;
  const wire::AwakeableId cancel{.signal = wire::cancel_signal};
  EXPECT_EQ(bench.post("/restate/a/" + cancel.text() + "/resolve").reply.status, 202);
  EXPECT_EQ(bench.partitions.submissions, 0);
}

TEST(request, many_headers_cost_no_more_than_their_number) {
  Bench bench;
  io::Headers headers;
  for (int i = 0; i < 5000; ++i)
    headers.push_back({"x-" + std::to_string(i % 3000), std::to_string(i)});
  EXPECT_EQ(bench.post("/G/echo", "1", std::move(headers)).reply.status, 200);
  EXPECT_EQ(last_invoke(bench).headers.size(), 3002u);
}

// What strangers send: any path, any body, an answer.
RC_GTEST_PROP(route, survives_any_path, ()) {
  static const wire::Schema schema = schema_of_tests();
  const auto words = *rc::gen::container<std::vector<std::string>>(rc::gen::oneOf(
      rc::gen::element<std::string>("restate", "G", "O", "W", "echo", "run", "send", "call",
                                    "scope", "attach", "output", "invocation", "workflow",
                                    "awakeables", "lookup", "%", "%f", "%ff", ""),
      rc::gen::arbitrary<std::string>()));
  std::string target;
  // Random words rarely spell a valid route, so most cases start with part of one.
  target +=
      *rc::gen::element<std::string>("", "/G/echo", "/O/key/echo", "/W/key", "/restate",
                                     "/restate/call/G/echo", "/restate/workflow/W/key/attach");
  for (const std::string& word : words) target += "/" + word;
  const auto split = ingress::split_target(target);
  const std::size_t slashes = std::min(target.find_first_not_of('/'), target.size());
  RC_ASSERT(target.substr(slashes > 1 ? slashes - 1 : 0).starts_with(split.path));
  RC_ASSERT(!split.path.contains('?'));
  RC_ASSERT(split.query.has_value() == target.contains('?'));

  const ingress::Route route =
      ingress::route_of(*rc::gen::element<std::string>("GET", "POST", "PUT"), split.path, schema);
  if (const auto* refusal = std::get_if<ingress::Refusal>(&route)) {
    // A bad path is the client's error, and the response explains it.
    RC_ASSERT(refusal->status == 400 || refusal->status == 404 || refusal->status == 405);
    RC_ASSERT(!refusal->message.empty());
  } else if (const auto* call = std::get_if<ingress::route::Call>(&route)) {
    // A call goes to a registered handler that the path names.
    RC_ASSERT(call->service == schema.find_service(call->service->name));
    RC_ASSERT(call->handler == wire::find_handler(*call->service, call->handler->name));
    RC_ASSERT(split.path.contains("/" + call->service->name + "/"));
    RC_ASSERT(split.path.contains("/" + call->handler->name));
  } else {
    RC_ASSERT(split.path.starts_with("/restate/"));
  }

  // Arbitrary text in the query does not hide or change a parameter before it.
  const std::string query = "delay=5s&" + std::string(split.query.value_or(""));
  RC_ASSERT(ingress::query_parameter(query, "delay").value_or("") == "5s");
  RC_ASSERT(!ingress::query_parameter(query, "no such parameter").has_value());

  // A path is never a JSON object, so it is refused as a request body.
  const auto by_body = ingress::target_of_body(target, "invalid body");
  RC_ASSERT(std::holds_alternative<ingress::Refusal>(by_body));
  RC_ASSERT(
      std::get<ingress::Refusal>(by_body).message.starts_with("cannot read body: invalid body: "));
}

}  // namespace
}  // namespace tests
