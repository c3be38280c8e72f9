#include "engine/serverless/lambda_call.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/lambda_event.h"

namespace perdure::serverless {
namespace {

constexpr std::size_t unbudgeted_bytes = 64 * 1024;
constexpr std::size_t transfer_piece_bytes = 64 * 1024;
constexpr std::size_t event_head_bytes = 16 * 1024;  // reserved for the path and the headers
constexpr std::size_t plain_body_bytes_max = (lambda_payload_bytes_max - event_head_bytes) / 4 * 3;
constexpr std::size_t lambda_reply_bytes_max = lambda_payload_bytes_max + (1u << 20);
constexpr std::uint64_t copies_while_coding = 3;
constexpr std::uint64_t zstd_window_bytes = 8u << 20;
constexpr Duration upload_stall = std::chrono::seconds(10);
// Lambda may refuse a request and close the connection before it has read the body.
constexpr Duration early_reply_wait = std::chrono::milliseconds(100);

class LambdaCall final : public io::HttpCall {
 public:
  LambdaCall(const s3::Context& context, BufferBudget& budget, LambdaInvocation invocation)
      : context_(context),
        invocation_(std::move(invocation)),
        share_(budget),
        finished_(context.fibers) {}

  Result<void> write(std::string_view bytes, Instant deadline) override {
    return write_owned(std::string(bytes), deadline);
  }
  Result<void> write_owned(std::string bytes, Instant deadline) override {
    body_bytes_ += bytes.size();
    if (body_bytes_ > (invocation_.zstd ? lambda_body_bytes_max : lambda_payload_bytes_max)) {
      return {};  // response() reports it.
    }
    if (body_bytes_ > unbudgeted_bytes) {
      const std::uint64_t event = std::min(body_bytes_, lambda_payload_bytes_max);
      TRY_VOID(share_.grow_to(body_bytes_ + ((copies_while_coding - 1) * event), deadline));
    }
    if (body_.empty()) {
      body_ = std::move(bytes);
    } else {
      body_ += bytes;
    }
    return {};
  }
  std::size_t write_capacity() const override {
    return unbudgeted_bytes - std::min(body_bytes_, unbudgeted_bytes);
  }
  void finish() override {
    is_finished_ = true;
    finished_.notify_all();
  }

  // After timed_out, the next call continues where this one stopped.
  Result<io::Response> response(Instant deadline) override {
    while (!is_finished_) TRY_VOID(finished_.wait(deadline));
    if (!is_sent_) {
      is_sent_ = true;
      sent_ = send(deadline);
      share_.release();
    }
    if (!sent_) return std::unexpected(sent_.error());
    if (!response_) TRY_VOID(receive(deadline));
    return response_->head;
  }

  Result<std::string> read(Instant deadline) override {
    if (!response_) TRY_VOID(response(deadline));
    if (decompressor_) {
      TRY_VOID(share_.grow_to(zstd_window_bytes, deadline));
      context_.fibers.yield();
      return decompressor_->next();
    }
    std::string piece = response_->body.substr(delivered_, transfer_piece_bytes);
    delivered_ += piece.size();
    return piece;
  }

 private:
  // Nothing: the request does not fit into Lambda's payload.
  std::optional<std::string> make_event() {
    std::string body = std::exchange(body_, {});
    if (body.size() != body_bytes_) return std::nullopt;
    io::Headers& headers = invocation_.request.headers;
    if (invocation_.zstd) headers.push_back({"accept-encoding", "zstd"});
    const std::size_t threshold =
        std::min(invocation_.compression_threshold_bytes, plain_body_bytes_max);
    if (invocation_.zstd && !body.empty() && body.size() >= threshold) {
      Result<std::string> compressed =
          compress(body, lambda_payload_bytes_max, [this] { context_.fibers.yield(); });
      if (!compressed) return std::nullopt;
      body = std::move(*compressed);
      headers.push_back({"content-encoding", "zstd"});
      context_.trace.count("serverless.lambda_compressions");
    }
    std::string event = lambda_event(invocation_.request, body);
    if (event.size() > lambda_payload_bytes_max) return std::nullopt;
    return event;
  }

  Result<void> send(Instant deadline) {
    const std::optional<std::string> event = make_event();
    if (!event) {
      conclude(platform_failure(
          413, "the journal and state of " + std::to_string(body_bytes_) +
                   " bytes do not fit into Lambda's payload of 6 MiB " +
                   (invocation_.zstd ? "even with compression; use lazy state or smaller values"
                                     : "as base64; use lazy state, smaller values, or an SDK that "
                                       "offers compression")));
      return {};
    }
    Result<void> uploaded = upload(*event, deadline);
    if (uploaded || uploaded.error().code == Code::cancelled) return uploaded;
    const Error& error = uploaded.error();
    context_.trace.count("serverless.lambda_errors");
    return fail(error.code == Code::retry_later ? error.code : Code::failed,
                "cannot send the request to Lambda at " + invocation_.endpoint.authority + ": " +
                    error.detail);
  }

  Result<void> upload(std::string_view event, Instant deadline) {
    const auto within = [&](Duration span) {
      return std::min(deadline, context_.fibers.now() + span);
    };
    const s3::Endpoint& endpoint = invocation_.endpoint;
    io::Request request = {.method = "POST",
                           .target = endpoint.path + "/2015-03-31/functions/" +
                                     s3::uri_encode(invocation_.arn) + "/invocations",
                           .authority = endpoint.authority,
                           .headers = {{"content-type", "application/json"}},
                           .body_size = event.size()};
    const std::string hash = s3::sha256_hex(event, [this] { context_.fibers.yield(); });
    s3::sign_for("lambda", request, hash, invocation_.credentials, invocation_.region,
                 context_.clock.wall());
    const io::HttpTarget target = {.scheme = endpoint.scheme,
                                   .authority = endpoint.authority,
                                   .version = io::HttpVersion::http1,
                                   .deployment = invocation_.arn};
    TRY(call, context_.http.call(target, std::move(request), within(upload_stall)));
    call_ = std::move(call);
    context_.trace.count("serverless.lambda_calls");
    while (!event.empty()) {
      const std::string_view piece = event.substr(0, transfer_piece_bytes);
      event.remove_prefix(piece.size());
      const Result<void> written = call_->write(piece, within(upload_stall));
      if (written) continue;
      const bool is_refused = receive_head(within(early_reply_wait)) && !reply_->succeeded();
      return is_refused ? Result<void>() : written;
    }
    call_->finish();
    return {};
  }

  Result<void> receive_head(Instant deadline) {
    TRY(head, call_->response(deadline));
    reply_ = {.status = head.status, .headers = std::move(head.headers)};
    return {};
  }

  Result<void> receive(Instant deadline) {
    if (!reply_) TRY_VOID(receive_head(deadline));
    const std::size_t expected = std::min(
        number_in<std::size_t>(reply_->header("content-length")).value_or(lambda_reply_bytes_max),
        lambda_reply_bytes_max);
    while (reply_->body.size() <= lambda_reply_bytes_max) {
      // The connection is this call's alone, so waiting here holds up no other.
      if (reply_->body.size() > unbudgeted_bytes) {
        TRY_VOID(share_.grow_to(copies_while_coding * expected, deadline));
      }
      TRY(piece, call_->read(deadline));
      if (piece.empty()) {
        conclude(function_response(std::move(*reply_), invocation_.credentials));
        return {};
      }
      reply_->body += piece;
    }
    conclude(platform_failure(500, "the Lambda function's response exceeds " +
                                       std::to_string(lambda_reply_bytes_max) + " bytes"));
    return {};
  }

  void conclude(FunctionResponse response) {
    using Outcome = FunctionResponse::Outcome;
    call_.reset();
    reply_.reset();
    if (response.outcome == Outcome::credentials_rejected) invocation_.reject_credentials();
    if (response.outcome == Outcome::throttled) {
      context_.trace.count("serverless.lambda_throttles");
    } else if (response.outcome != Outcome::returned) {
      context_.trace.count("serverless.lambda_errors");
    }
    if (response.zstd) decompressor_.emplace(std::move(response.body), lambda_body_bytes_max);
    response_ = std::move(response);
  }

  const s3::Context& context_;
  LambdaInvocation invocation_;
  BufferBudget::Share share_;

  std::string body_;
  std::size_t body_bytes_ = 0;  // that were written; `body_` lacks those beyond the limit
  io::Event finished_;
  bool is_finished_ = false, is_sent_ = false;
  Result<void> sent_;

  std::unique_ptr<io::HttpCall> call_;
  std::optional<s3::Reply> reply_;  // as far as it has arrived
  std::optional<FunctionResponse> response_;
  std::optional<Decompressor> decompressor_;
  std::size_t delivered_ = 0;
};

}  // namespace

std::unique_ptr<io::HttpCall> lambda_call(const s3::Context& context, BufferBudget& budget,
                                          LambdaInvocation invocation) {
  return std::make_unique<LambdaCall>(context, budget, std::move(invocation));
}

}  // namespace perdure::serverless
