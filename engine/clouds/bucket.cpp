#include "engine/clouds/bucket.h"

#include <algorithm>
#include <utility>

#include "engine/s3/object_steps.h"

namespace perdure::clouds {

Bucket::Bucket(const s3::Context& context, std::string_view scheme, Location location,
               s3::CredentialCache::Fetch fetch, s3::Options options)
    : context_(context),
      location_(std::move(location)),
      options_(options),
      url_(std::string(scheme) + "://" + location_.bucket + "/" + location_.prefix),
      retrier_(context, std::move(fetch), options.retry) {}

std::string Bucket::url_of(std::string_view key) const { return url_ + std::string(key); }

std::string Bucket::md5_of(std::string_view bytes) const {
  return s3::md5_base64(bytes, [this] { context_.fibers.yield(); });
}

Result<s3::Reply> Bucket::retry(const s3::Operation& operation, const s3::Retrier::Prepare& prepare,
                                Instant deadline, bool* in_doubt) {
  return retrier_.send(operation, url_of(operation.key), prepare, deadline, in_doubt);
}

Result<std::optional<std::string>> Bucket::find_own_write(const Write& write) {
  Result<Version> current = current_version(write.key, write.deadline);
  if (!current && current.error().code != Code::not_found) return std::unexpected(current.error());
  if (!current || current->write_id != write.id) return std::nullopt;
  return std::move(current->etag);
}

Result<std::string> Bucket::put(std::string_view key, std::string_view bytes, io::PutIf condition,
                                Instant deadline) {
  TRY_VOID(s3::check_key(location_.prefix, key));
  Write write = {.key = key, .id = s3::new_write_id(context_.random), .deadline = deadline};
  Result<std::string> etag = upload(write, bytes, condition);
  if (etag) return etag;
  // A condition on the version of a missing object may be answered with 404.
  if (etag.error().code == Code::not_found) etag.error().code = Code::conflict;
  if (etag.error().code != Code::conflict || !write.in_doubt) return etag;
  TRY(own, find_own_write(write));
  if (own) return std::move(*own);
  return fail(Code::failed, "cannot tell whether " + url_of(key) +
                                " was written: a reply was lost, and the object is now that of "
                                "another writer");
}

Result<void> Bucket::put_stream(std::string_view key, std::uint64_t size, const Source& source,
                                Instant deadline) {
  TRY_VOID(s3::check_key(location_.prefix, key));
  if (size > s3::object_bytes_max) {
    return fail(Code::invalid, url_of(key) + " would exceed the limit of 5 TiB");
  }
  Write write = {.key = key, .id = s3::new_write_id(context_.random), .deadline = deadline};
  if (size <= options_.part_bytes) {
    std::string whole;
    TRY_VOID(s3::fill_part(whole, size, source));
    TRY_VOID(upload(write, whole, {}));
    return {};
  }
  Result<void> done = upload_parts(write, size, source);
  if (!done && write.in_doubt && find_own_write(write).value_or(std::nullopt)) return {};
  return done;
}

Result<io::Object> Bucket::get(std::string_view key, Instant deadline) {
  TRY_VOID(s3::check_key(location_.prefix, key));
  s3::Operation operation = download(key);
  operation.reply_bytes_max = options_.read_bytes_max;
  operation.accepts = [this](const s3::Reply& reply) {
    return reply.status == 200 && !etag_of(reply).empty();
  };
  TRY(reply, send_to_object(operation, deadline));
  std::string etag = etag_of(reply);
  return io::Object{.bytes = std::move(reply.body), .etag = std::move(etag)};
}

Result<std::string> Bucket::get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                      Instant deadline) {
  TRY_VOID(s3::check_key(location_.prefix, key));
  s3::Operation whole = download(key);
  whole.reply_bytes_max = options_.read_bytes_max;
  return s3::read_range(
      std::move(whole), at, size,
      [this](const s3::Reply& reply) { return reply.status == 200 && !etag_of(reply).empty(); },
      [&](const s3::Operation& operation) { return send_to_object(operation, deadline); });
}

Result<void> Bucket::remove(std::string_view key, Instant deadline) {
  TRY_VOID(s3::check_key(location_.prefix, key));
  const Result<s3::Reply> reply = send_to_object({.method = "DELETE", .key = key}, deadline);
  if (!reply && reply.error().code != Code::not_found) return std::unexpected(reply.error());
  return {};
}

Result<io::Objects::Page> Bucket::list_page(std::string_view prefix, std::string_view after,
                                            std::string_view token, Instant deadline) {
  const std::string wanted = name_of(prefix);
  TRY(page, list_names(wanted, after.empty() ? "" : name_of(after), token, deadline));
  if (!page.next.empty() && page.next == token) {
    return fail(Code::failed, "cannot list " + url_of(prefix) + ": the service repeats a page");
  }
  // A web console may have created an empty object with the name of the prefix.
  std::erase_if(page.keys, [&](const std::string& name) {
    return !name.starts_with(wanted) || name == location_.prefix;
  });
  for (std::string& name : page.keys) name.erase(0, location_.prefix.size());
  if (!std::ranges::is_sorted(page.keys)) std::ranges::sort(page.keys);
  return std::move(page);
}

Result<std::vector<std::string>> Bucket::list(std::string_view prefix, Instant deadline) {
  return s3::list_all_pages(*this, prefix, url_of(prefix), options_.listed_keys_max, deadline);
}

Refusals::Refusals(const s3::Reply& reply, const std::string& said)
    : status_(reply.status),
      response_("HTTP " + std::to_string(reply.status) + (said.empty() ? "" : " " + said)) {}

s3::Refusal Refusals::operator()(s3::Refusal::Next next, Code code, const std::string& cause,
                                 const std::string& advice) const {
  return {.next = next,
          .error = {code, cause + " (" + response_ + ")" + (advice.empty() ? "" : "; " + advice)}};
}

s3::Refusal Refusals::by_status(bool is_from_service) const {
  using Next = s3::Refusal::Next;
  const Refusals& refusal = *this;
  if (status_ == 429)
    return refusal(Next::retry, Code::failed, "the service limits the request rate");
  if (status_ == 408 || status_ >= 500) {
    return refusal(Next::retry_in_doubt, Code::failed, "the service failed or is busy");
  }
  if (status_ < 300) {
    return refusal(Next::retry_in_doubt, Code::failed,
                   "the response is incomplete or not from the storage service");
  }
  if (is_from_service) return refusal(Next::give_up, Code::invalid, "the request was refused");
  return refusal(Next::give_up, Code::invalid, "the response is not from the storage service",
                 "check the endpoint");
}

}  // namespace perdure::clouds
