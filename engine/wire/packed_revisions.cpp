#include "engine/wire/packed_revisions.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/probe.h"
#include "engine/wire/compression.h"

namespace perdure::wire {
namespace {

constexpr std::uint64_t lz4_expansion_max = 255;
constexpr std::size_t texts_digest_bytes = 15;  // A string holds so many without an allocation.
constexpr std::size_t handler_bytes = 512;      // about, without its texts

struct HandlerTexts {
  std::string documentation, input_schema, output_schema;
  static constexpr auto fields = list(field(1, "documentation", &HandlerTexts::documentation),
                                      field(2, "input_schema", &HandlerTexts::input_schema),
                                      field(3, "output_schema", &HandlerTexts::output_schema));
};
struct RevisionTexts {
  std::vector<HandlerTexts> handlers;  // in the order of the revision's
  static constexpr auto fields = list(field(1, "handlers", &RevisionTexts::handlers));
};

void swap_texts(Handler& handler, HandlerTexts& texts) {
  handler.documentation.swap(texts.documentation);
  handler.input.json_schema.swap(texts.input_schema);
  handler.output.json_schema.swap(texts.output_schema);
}

std::size_t bytes_of_handlers(const Service& revision) {
  std::size_t bytes = 0;
  for (const Handler& handler : revision.handlers) {
    bytes += handler_bytes + handler.documentation.size() + handler.input.json_schema.size() +
             handler.output.json_schema.size();
  }
  return bytes;
}

bool is_serving(const Schema& schema, const Service& revision) {
  const Service* current = schema.find_service(revision.name);
  return current != nullptr &&
         (current->deployment == revision.deployment ||
          (current->split && current->split->deployment == revision.deployment));
}

std::string digest_of_texts(std::string_view texts) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(texts.data()), texts.size(), digest.data());
  return {digest.begin(), digest.begin() + texts_digest_bytes};
}

void pack_revision(Service& revision, std::vector<PackedTexts>& all) {
  PROBE("registry.revision_packed");
  RevisionTexts texts;
  for (Handler& handler : revision.handlers) swap_texts(handler, texts.handlers.emplace_back());
  revision.packed_handlers = SharedVector(std::exchange(revision.handlers, {}));
  const std::string bytes = encode(texts);
  revision.packed_texts = digest_of_texts(bytes);
  const auto place = std::ranges::lower_bound(all, revision.packed_texts, {}, &PackedTexts::digest);
  if (place != all.end() && place->digest == revision.packed_texts) return;
  all.insert(place, {.digest = revision.packed_texts,
                     .size = bytes.size(),
                     .block = SharedVector(std::vector{compress(bytes)})});
}

}  // namespace

void pack_revisions(Schema& schema, std::size_t bytes_min) {
  std::vector<std::string_view> used;
  for (Deployment& deployment : schema.deployments) {
    for (Service& revision : deployment.services) {
      if (revision.packed_texts.empty()) {
        if (bytes_of_handlers(revision) >= bytes_min && !is_serving(schema, revision))
          pack_revision(revision, schema.packed_texts);
      } else if (is_serving(schema, revision)) {
        revision = unpacked(schema, revision).value();
      }
      if (!revision.packed_texts.empty()) used.push_back(revision.packed_texts);
    }
  }
  std::ranges::sort(used);
  std::erase_if(schema.packed_texts, [&used](const PackedTexts& texts) {
    return !std::ranges::binary_search(used, std::string_view(texts.digest));
  });
}

Result<Service> unpacked(const Schema& schema, const Service& revision) {
  if (revision.packed_texts.empty()) return revision;
  const auto damaged = [&revision] {
    return fail(Code::corrupt, "the packed texts of service '" + revision.name +
                                   "' in deployment " + revision.deployment.text() +
                                   " are missing or damaged");
  };
  const auto packed = std::ranges::lower_bound(schema.packed_texts, revision.packed_texts, {},
                                               &PackedTexts::digest);
  if (packed == schema.packed_texts.end() || packed->digest != revision.packed_texts ||
      packed->block.size() != 1 || packed->size > packed->block[0].size() * lz4_expansion_max)
    return damaged();
  std::string bytes;
  if (!decompress_to(bytes, packed->block[0], packed->size)) return damaged();
  Result<RevisionTexts> texts = decode<RevisionTexts>(bytes);
  if (!texts || texts->handlers.size() != revision.packed_handlers.size()) return damaged();
  Service whole = revision;
  whole.handlers.assign(revision.packed_handlers.begin(), revision.packed_handlers.end());
  whole.packed_handlers = {};
  whole.packed_texts.clear();
  for (std::size_t i = 0; i < whole.handlers.size(); ++i)
    swap_texts(whole.handlers[i], texts->handlers[i]);
  return whole;
}

}  // namespace perdure::wire
