// A bucket in memory, without conditions or faults.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "engine/io/objects.h"

namespace perdure::fuzz {

class MemoryBucket final : public io::Objects {
 public:
  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf /*when*/,
                          Instant /*deadline*/) override {
    objects_[std::string(key)] = bytes;
    return "etag";
  }
  Result<io::Object> get(std::string_view key, Instant /*deadline*/) override {
    const auto found = objects_.find(std::string(key));
    if (found == objects_.end()) return fail(Code::not_found, "no such object");
    return io::Object{.bytes = found->second, .etag = "etag"};
  }
  Result<std::vector<std::string>> list(std::string_view prefix, Instant /*deadline*/) override {
    std::vector<std::string> keys;
    for (const auto& [key, bytes] : objects_) {
      if (key.starts_with(prefix)) keys.push_back(key);
    }
    return keys;
  }
  Result<void> remove(std::string_view key, Instant /*deadline*/) override {
    objects_.erase(std::string(key));
    return {};
  }

 private:
  std::map<std::string, std::string> objects_;
};

}  // namespace perdure::fuzz
