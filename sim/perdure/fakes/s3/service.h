// A model of S3 for one bucket, with the faults that a real service has: a request is refused,
// is delayed until its client has given up, or has its effect and then fails.
//
// The objects live outside the host that serves them, so they survive its crashes. Signatures are
// not checked here; tests/s3 checks them against a real server.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "engine/io/http.h"
#include "engine/io/world.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

class S3Service {
 public:
  static constexpr std::string_view bucket = "bucket";
  static constexpr Duration token_lifetime = std::chrono::seconds(12);

  struct Options {
    std::uint64_t fault_percent = 0;  // of the requests
    std::uint64_t page_keys = 2;
    bool unquoted_conditions = false;  // as in Ceph 16, an ETag in quotes matches nothing
  };
  struct Object {
    std::string bytes;
    std::string write_id;
  };
  // Called before each change. `before` is null for a new key, and `after` for a removal.
  using Watcher =
      std::function<void(const std::string& key, const Object* before, const Object* after)>;

  // `universe` must exist whenever a request is served or a token is issued.
  void configure(Universe& universe, Options options, Watcher watcher);
  void stop_faults() { options_.fault_percent = 0; }

  void serve(io::World& world, io::Exchange& exchange);
  std::string issue_token() const;
  static std::string etag_of(std::string_view bytes);  // without quotes

 private:
  struct Request {
    std::string method;
    std::string key;
    std::map<std::string, std::string> query;
    io::Headers headers;
    std::string body;

    std::string header(std::string_view name) const;
    std::string parameter(const std::string& name) const;
  };
  struct Reply {
    int status = 200;
    io::Headers headers;
    std::string body;
  };
  struct Upload {
    std::string write_id;
    std::map<std::uint64_t, std::string> parts;
  };

  static Result<Request> receive(io::World& world, io::Exchange& exchange);
  static Reply error(int status, std::string_view code);
  Reply execute(const Request& request);
  Reply put(const Request& request);
  Reply get(const Request& request) const;
  Reply list(const Request& request) const;
  Reply continue_upload(const Request& request);
  void store(const std::string& key, Object object);

  Universe* universe_ = nullptr;
  Options options_;
  Watcher watcher_;
  std::map<std::string, Object> objects_;
  std::map<std::string, Upload> uploads_;  // by id
  std::uint64_t uploads_begun_ = 0;
};

}  // namespace perdure::sim
