// engine/ingress/request.h
//
// The life of one request, in one fiber, top to bottom; ingress.h tells it in six steps.
// The schema may change whenever the fiber parks, so what was looked up before reading
// the body is looked up again after it.  request.cpp has the path of a call; the files
// request_*.cpp have its parts and the other routes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "engine/ingress/ingress.h"
#include "engine/ingress/names.h"
#include "engine/ingress/reply.h"
#include "engine/ingress/route.h"
#include "engine/telemetry/request_span.h"
#include "engine/wire/command.h"
#include "engine/wire/read_mode.h"

namespace perdure::ingress {

class Request {
 public:
  // `near_enough`: for what may go anywhere; the less there is to do here, the nearer.
  // `bodies_bytes` are those of all requests.
  Request(const Needs& needs, const Options& options, io::Exchange& exchange,
          std::size_t& bodies_bytes, Distance near_enough);
  ~Request() { body_is_gone(); }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  // Absent: there is nobody to answer any more.
  std::optional<Reply> run();

 private:
  using MaybeReply = std::optional<Reply>;
  struct Body {
    std::string bytes;
  };
  struct Invocation {  // a call that passed every check
    wire::InvocationId id;
    Submission submission;
    wire::Record record = {};  // to submit
    // What it leaves goes while we may still submit it, so its record needs an id.
    bool fleeting = false;
    std::optional<wire::Record> read;  // set instead of a record to submit: try a follower first
    wire::ReadMode read_mode = wire::ReadMode::leader;
    OutputForm form;
    std::optional<WallTime> due;
    bool send = false;
    bool once = false;  // a workflow's run: a second caller is refused
  };

  MaybeReply call(const route::Call& found);
  MaybeReply invoke(Invocation&);
  void prepare_submission(Invocation&, wire::Record) const;
  std::variant<Refusal, Invocation> invocation(const route::Call&, std::string input);
  std::variant<Refusal, wire::Invoke> checked(const route::Call&, std::string input) const;
  void complete(wire::Invoke&, const route::Call&, Name) const;
  std::optional<Refusal> check_head(const route::Call&) const;
  std::optional<Refusal> check_body(const route::Call&, const std::string& body) const;
  std::variant<Refusal, std::string> limit_key(const route::Call&) const;  // empty: none
  // When it is to run, from ?delay=.
  std::variant<Refusal, std::optional<WallTime>> due() const;
  Chance draw_name(const route::Call&) const;
  MaybeReply result(const Invocation&, Admitted);

  MaybeReply retrieve(const wire::InvocationId&, Ask);
  // What to respond instead, unless the caller may invoke the invocation's service. One of another
  // service looks like one that does not exist, and both get the response `absent`.
  std::optional<MaybeReply> unless_permitted(const wire::InvocationId& id, Reply absent);
  authz::Caller caller() const { return authz::Caller(request_.permissions); }
  MaybeReply attach(const wire::InvocationId&);
  MaybeReply output(const wire::InvocationId&);
  MaybeReply status(const wire::InvocationId&);
  // Repeats `ask` while the partition is unavailable, and turns its errors into responses.
  template <class AskPartition>
  MaybeReply look_up(AskPartition ask);
  MaybeReply retrieve_by_body(Ask);
  MaybeReply awakeable(const route::Awakeable&);

  // The whole body; or the answer to give instead, or nothing when the client is gone.
  std::variant<Body, MaybeReply> read_body(std::size_t bytes_max);
  bool hold_body(std::size_t more_bytes);  // false: there is no memory for a body of this size
  void body_is_gone();
  bool is_memory_short() const;
  Reply shed(std::string message) const;  // with status 429
  Reply shed_for_memory() const;
  Result<Admitted> submit(Submission&, wire::Record);
  Result<Admitted> submit_once(Submission, wire::Record);
  Result<Answer> await(const wire::InvocationId&);
  // Parks a little longer each time.  Error: cancelled.
  Result<void> pause(Duration& span);
  OutputForm form_of(const Answer&) const;
  Instant now() const;

  const Needs& needs_;
  const Options& options_;
  io::Exchange& exchange_;
  const io::Request& request_;
  const RequestTarget target_;
  std::size_t& bodies_bytes_;
  std::size_t body_bytes_ = 0;        // ours, of these
  std::uint64_t reserved_bytes_ = 0;  // in Needs::memory
  const Distance near_enough_;
  telemetry::RequestSpan span_{needs_.telemetry, request_};
};

}  // namespace perdure::ingress
