#include "engine/migration/parts.h"

#include <nlohmann/json.hpp>

#include "engine/base/knob.h"
#include "engine/migration/item_json.h"
#include "engine/s3/signature.h"
#include "engine/wire/json.h"

namespace perdure::migration {
namespace {

constexpr std::string_view manifest_name = "manifest.json", format_name = "perdure-export";
constexpr int format_version = 1;
constexpr std::size_t part_bytes = 8u << 20;
constexpr std::size_t manifest_bytes_max = 64u << 20;  // enough for 3 TB of parts
constexpr Duration part_timeout = std::chrono::minutes(2);
constexpr Duration part_retry_pause = std::chrono::milliseconds(500);
constexpr int part_attempts_max = 10;

std::string part_name(std::size_t index) {
  return "part-" + std::to_string(10'000'001 + index).substr(1) + ".jsonl";
}

template <class Request>
auto with_retries(io::Fibers& fibers, Request request) -> decltype(request(Instant())) {
  for (int attempt = 1;; ++attempt) {
    auto response = request(fibers.now() + part_timeout);
    if (response || attempt == part_attempts_max) return response;
    if (response.error().code != Code::failed && response.error().code != Code::retry_later)
      return response;
    TRY_VOID(fibers.sleep_until(fibers.now() + part_retry_pause));
  }
}

Result<std::string> get_object(io::Objects& bucket, io::Fibers& fibers, std::string_view name,
                               std::size_t bytes) {
  return with_retries(fibers,
                      [&](Instant deadline) { return bucket.get_range(name, 0, bytes, deadline); });
}

Result<void> put_object(io::Objects& bucket, io::Fibers& fibers, std::string_view name,
                        std::string_view bytes) {
  TRY_VOID(with_retries(fibers,
                        [&](Instant deadline) { return bucket.put(name, bytes, {}, deadline); }));
  return {};
}

Result<nlohmann::json> listed_parts(io::Objects& bucket, io::Fibers& fibers) {
  const Result<std::string> text = get_object(bucket, fibers, manifest_name, manifest_bytes_max);
  if (!text && text.error().code != Code::not_found) return std::unexpected(text.error());
  if (!text)
    return fail(Code::not_found,
                "manifest.json is missing, so this is not an export, or an interrupted one");
  Result<nlohmann::json> manifest = wire::json_from_text<nlohmann::json>(*text);
  if (!manifest) return fail(Code::corrupt, "manifest.json is damaged: " + manifest.error().detail);
  if (!manifest->is_object() || (*manifest)["format"] != format_name)
    return fail(Code::corrupt, "manifest.json is not that of an export");
  if ((*manifest)["version"] != format_version)
    return fail(Code::invalid, "the version in manifest.json is not 1; use a newer release");
  nlohmann::json& parts = (*manifest)["parts"];
  if (!parts.is_array()) return fail(Code::corrupt, "manifest.json lists no parts");
  for (std::size_t i = 0; i < parts.size(); ++i) {
    nlohmann::json& part = parts[i];
    if (!part.is_object() || part["name"] != part_name(i) || !part["bytes"].is_number_unsigned() ||
        part["bytes"] > part_bytes_max)
      return fail(Code::corrupt, "manifest.json is damaged where it should list " + part_name(i));
  }
  return std::move(parts);
}

Result<std::string> verified_part(io::Objects& bucket, io::Fibers& fibers, nlohmann::json& listed) {
  const std::string name = listed["name"];
  const std::size_t bytes = listed["bytes"];
  Result<std::string> part = get_object(bucket, fibers, name, bytes + 1);
  if (!part)
    return part.error().code == Code::not_found ? fail(Code::corrupt, name + " is missing") : part;
  if (part->size() < bytes) {
    return fail(Code::corrupt, name + " is truncated after " + std::to_string(part->size()) +
                                   " of " + std::to_string(bytes) + " bytes");
  }
  if (listed["sha256"] != s3::sha256_hex(*part))
    return fail(Code::corrupt,
                name + " is damaged: its checksum differs from that in manifest.json");
  return part;
}

}  // namespace

Result<void> PartWriter::begin() {
  const Result<std::string> manifest = get_object(bucket_, fibers_, manifest_name, 1);
  if (manifest)
    return fail(Code::conflict, "it has an export already; remove that, or name another place");
  if (manifest.error().code != Code::not_found) return std::unexpected(manifest.error());
  return {};
}

Result<void> PartWriter::add(std::string_view line) {
  CHECK(line.ends_with('\n'));
  if (line.size() > part_bytes_max) return fail(Code::invalid, "an item is larger than 1 GiB");
  if (!lines_.empty() &&
      lines_.size() + line.size() > knob("migration.part_bytes", part_bytes, 16u << 10))
    TRY_VOID(write_part());
  lines_ += line;
  return {};
}

Result<void> PartWriter::write_part() {
  parts_.push_back({.bytes = lines_.size(), .sha256 = s3::sha256_hex(lines_)});
  TRY_VOID(put_object(bucket_, fibers_, part_name(parts_.size() - 1), lines_));
  lines_.clear();
  return {};
}

Result<void> PartWriter::finish() {
  TRY_VOID(write_part());
  nlohmann::json manifest = {{"format", format_name}, {"version", format_version}};
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    manifest["parts"].push_back(
        {{"name", part_name(i)}, {"bytes", parts_[i].bytes}, {"sha256", parts_[i].sha256}});
  }
  return put_object(bucket_, fibers_, manifest_name, manifest.dump(1) + "\n");
}

void PartWriter::abandon() {
  while (!parts_.empty() &&
         bucket_.remove(part_name(parts_.size() - 1), fibers_.now() + part_timeout))
    parts_.pop_back();
}

Result<void> read_parts(io::Objects& bucket, io::Fibers& fibers, const Sink& sink,
                        const PartProgress& progress) {
  TRY(parts, listed_parts(bucket, fibers));
  for (std::size_t i = 0; i < parts.size(); ++i) {
    TRY(part, verified_part(bucket, fibers, parts[i]));
    for (std::size_t at = 0, line = 1; at < part.size(); ++line) {
      const std::size_t end = std::min(part.find('\n', at), part.size());
      Result<Item> item = item_of_line(std::string_view(part).substr(at, end - at));
      const Result<void> taken = item ? sink(std::move(*item)) : std::unexpected(item.error());
      if (!taken)
        return fail(taken.error().code,
                    part_name(i) + ", line " + std::to_string(line) + ": " + taken.error().detail);
      at = end + 1;
    }
    progress(i + 1, parts.size());
  }
  return {};
}

}  // namespace perdure::migration
