#include "net/objects/configured_s3.h"

#include <utility>

#include "net/objects/off_the_loop.h"
#include "net/tls/trust.h"

namespace perdure::net {
namespace {

// Applies AWS_CA_BUNDLE to the servers that the bucket calls, and not to deployments.
class HttpWithBundle final : public io::Http {
 public:
  explicit HttpWithBundle(const BucketParts& parts) : http_(parts.http), streams_(parts.streams) {}

  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view address, io::HttpLimits limits,
                                                Serve serve) override {
    return http_.serve(address, limits, std::move(serve));
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget& target, io::Request request,
                                             Instant deadline) override {
    if (target.scheme == "https" && !ca_bundle.empty()) {
      const Result<void> trusted = streams_.trust_only(target.authority, ca_bundle);
      if (!trusted) return fail(Code::invalid, trusted.error().detail + "; check AWS_CA_BUNDLE");
    }
    return http_.call(target, std::move(request), deadline);
  }

  std::string ca_bundle;

 private:
  io::Http& http_;
  SecureStreams& streams_;
};

class ConfiguredS3 final : public io::Objects {
 public:
  ConfiguredS3(s3::Location location, AwsVariables variables, const BucketParts& parts,
               s3::Options options)
      : location_(std::move(location)),
        variables_(std::move(variables)),
        options_(options),
        offload_(parts.offload),
        http_(parts),
        context_{parts.clock, parts.fibers, http_, parts.random, parts.trace} {}

  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf condition,
                          Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->put(key, bytes, std::move(condition), deadline);
  }
  Result<io::Object> get(std::string_view key, Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->get(key, deadline);
  }
  Result<std::vector<std::string>> list(std::string_view prefix, Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->list(prefix, deadline);
  }
  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->list_page(prefix, after, token, deadline);
  }
  Result<void> remove(std::string_view key, Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->remove(key, deadline);
  }
  Result<std::string> get_range(std::string_view key, std::uint64_t at, std::size_t size,
                                Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->get_range(key, at, size, deadline);
  }
  Result<void> put_stream(std::string_view key, std::uint64_t size, const Source& source,
                          Instant deadline) override {
    TRY_VOID(configure());
    return bucket_->put_stream(key, size, source, deadline);
  }

 private:
  // An error is not kept, so that an operator can correct a file without a restart.
  Result<void> configure() {
    if (bucket_ != nullptr) return {};
    TRY(settings,
        off_the_loop(offload_, [&] { return resolve_s3_settings(location_, variables_); }));
    if (bucket_ != nullptr) return {};  // another fiber was faster
    http_.ca_bundle = settings.ca_bundle;
    auto fetch = [this, region = settings.location.region](Instant deadline) -> Result<s3::Lease> {
      TRY(source,
          off_the_loop(offload_, [&] { return find_credential_source(variables_, region); }));
      return s3::fetch_credentials(context_, source, deadline);
    };
    bucket_ = std::make_unique<s3::Bucket>(context_, settings.location, std::move(fetch), options_);
    return {};
  }

  const s3::Location location_;
  const AwsVariables variables_;
  const s3::Options options_;
  Offload& offload_;
  HttpWithBundle http_;
  const s3::Context context_;
  std::unique_ptr<s3::Bucket> bucket_;
};

}  // namespace

std::unique_ptr<io::Objects> open_s3(s3::Location location, AwsVariables variables,
                                     const BucketParts& parts, s3::Options options) {
  return std::make_unique<ConfiguredS3>(std::move(location), std::move(variables), parts, options);
}

}  // namespace perdure::net
