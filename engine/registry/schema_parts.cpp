#include "engine/registry/schema_parts.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"

namespace perdure::registry {
namespace {

constexpr std::uint32_t usual_parts_per_list = 128;
// The Kafka clusters and subscriptions, whose order is not that of their names, and the settings
// that never change.
constexpr std::uint32_t kafka_part = 0;
constexpr char root_tag = 1 << 3 | 2;  // field 1, with a length

// Equality of what the codec stores, which is quick for shared lists.
template <class T>
bool is_same_value(const T& one, const T& other) {
  if constexpr (wire::detail::is_vector<T>::value) {
    if constexpr (requires { one.shares_with(other); }) {
      if (one.shares_with(other)) return true;
    }
    return std::ranges::equal(one, other, is_same_value<typename T::value_type>);
  } else if constexpr (wire::detail::is_optional<T>::value) {
    return one && other ? is_same_value(*one, *other) : !one && !other;
  } else if constexpr (wire::Message<T>) {
    return T::fields([&](const auto&... field) {
      return (is_same_value(one.*field.member, other.*field.member) && ...);
    });
  } else {
    return one == other;
  }
}

// Calls `visit` with the number of each sorted list, a function that finds the list in a schema,
// and the name of an item. The numbers are stored.
template <class Visit>
void for_each_list(const Visit& visit) {
  visit(1, [](auto& s) -> auto& { return s.deployments; }, &wire::Deployment::id);
  visit(2, [](auto& s) -> auto& { return s.services; }, &wire::Service::name);
  visit(3, [](auto& s) -> auto& { return s.packed_texts; }, &wire::PackedTexts::digest);
  visit(4, [](auto& s) -> auto& { return s.flow.rules; }, &wire::LimitRule::pattern);
  visit(5, [](auto& s) -> auto& { return s.flow.cluster_limits; }, &wire::ClusterLimit::subject);
  visit(6, [](auto& s) -> auto& { return s.flow.paused_queues; }, std::identity());
  visit(7, [](auto& s) -> auto& { return s.hooks; }, &wire::Hook::name);
}

std::uint64_t hash_of_name(const std::string& name) { return hash64(name); }
std::uint64_t hash_of_name(const wire::DeploymentId& id) { return id.ulid.low; }

std::uint32_t part_of(const SchemaRoot& root, std::uint32_t list, const auto& name) {
  return list * root.parts_per_list +
         static_cast<std::uint32_t>(hash_of_name(name) % root.parts_per_list);
}

// The parts with an item that only one of two lists has. If a list is not sorted, it may name more.
template <class List, class Name>
std::set<std::uint32_t> changed_parts(const SchemaRoot& root, std::uint32_t list,
                                      const List& before, const List& after, Name name) {
  std::set<std::uint32_t> changed;
  auto old = before.begin(), now = after.begin();
  while (old != before.end() || now != after.end()) {
    if (old != before.end() && now != after.end() && is_same_value(*old, *now)) {
      ++old;
      ++now;
      continue;
    }
    const bool is_gone = now == after.end() || (old != before.end() &&
                                                std::invoke(name, *old) <= std::invoke(name, *now));
    changed.insert(part_of(root, list, std::invoke(name, is_gone ? *old++ : *now++)));
  }
  return changed;
}

std::map<std::uint32_t, wire::Schema> parts_to_write(const SchemaRoot& root,
                                                     const wire::Schema& before,
                                                     const wire::Schema& after) {
  std::map<std::uint32_t, wire::Schema> parts;
  if (root.parts.empty() || !is_same_value(before.kafka_clusters, after.kafka_clusters) ||
      !is_same_value(before.subscriptions, after.subscriptions)) {
    parts[kafka_part] = {.kafka_clusters = after.kafka_clusters,
                         .subscriptions = after.subscriptions,
                         .has_older_ids = after.has_older_ids};
  }
  for_each_list([&](std::uint32_t list, auto items_of, auto name) {
    const auto changed = changed_parts(root, list, items_of(before), items_of(after), name);
    if (changed.empty()) return;
    for (const std::uint32_t part : changed) parts.try_emplace(part);
    for (const auto& item : items_of(after)) {
      const std::uint32_t part = part_of(root, list, std::invoke(name, item));
      if (changed.contains(part)) items_of(parts[part]).push_back(item);
    }
  });
  return parts;
}

std::uint64_t stored_bytes(const SchemaRoot& root) {
  std::uint64_t bytes = 0;
  for (const SchemaPart& part : root.parts) bytes += part.bytes;
  return bytes;
}

}  // namespace

std::uint64_t SchemaRoot::version_of(std::uint32_t part) const {
  const auto found = std::ranges::lower_bound(parts, part, {}, &SchemaPart::number);
  return found != parts.end() && found->number == part ? found->version : 0;
}

std::string schema_part_key(std::uint32_t part) {
  return std::string(schema_key) + "/" + std::to_string(part);
}

bool is_schema_root(std::string_view value) { return value.starts_with(root_tag); }

bool is_same_schema(const wire::Schema& one, const wire::Schema& other) {
  return is_same_value(one, other);
}

bool is_same_flow(const wire::FlowRules& one, const wire::FlowRules& other) {
  return is_same_value(one, other);
}

Result<std::vector<metadata::Write>> writes_of_change(SchemaRoot root, const wire::Schema& before,
                                                      const wire::Schema& after) {
  CHECK(after.version == before.version + 1);
  const bool was_whole = root.parts_per_list == 0;
  if (was_whole) root.parts_per_list = knob("registry.parts_per_list", usual_parts_per_list);
  const std::uint64_t bytes_before = was_whole ? wire::encoded_size(before) : stored_bytes(root);
  const wire::Schema none;
  std::vector<metadata::Write> writes;
  for (const auto& [number, items] : parts_to_write(root, was_whole ? none : before, after)) {
    auto part = std::ranges::lower_bound(root.parts, number, {}, &SchemaPart::number);
    if (part == root.parts.end() || part->number != number)
      part = root.parts.insert(part, {.number = number});
    writes.push_back({.key = schema_part_key(number),
                      .expected = part->version++,
                      .value = wire::encode(items)});
    part->bytes = writes.back().value.size();
  }
  if (const std::uint64_t bytes = stored_bytes(root);
      bytes > std::max<std::uint64_t>(schema_bytes_max, bytes_before)) {
    return fail(Code::full, "the deployments, services and rules would take " +
                                std::to_string(bytes) + " bytes, which exceeds the limit of " +
                                std::to_string(schema_bytes_max >> 20) +
                                " MiB; remove old deployments with POST /deployments/prune");
  }
  writes.insert(
      writes.begin(),
      {.key = std::string(schema_key), .expected = before.version, .value = wire::encode(root)});
  CHECK(is_schema_root(writes.front().value));
  return writes;
}

Result<wire::Schema> SchemaDecoder::decode_whole(std::string_view value) {
  TRY(schema, wire::decode<wire::Schema>(value));
  forget_unused();
  share_handlers(schema);
  return std::move(schema);
}

Result<void> SchemaDecoder::replace(wire::Schema& schema, const SchemaRoot& root,
                                    const Parts& parts) {
  if (root.parts_per_list == 0) return fail(Code::corrupt, "the schema's root has no parts");
  std::map<std::uint32_t, wire::Schema> decoded;
  for (const auto& [number, stored] : parts) {
    TRY(items, wire::decode<wire::Schema>(stored.value));
    share_handlers(decoded.emplace(number, std::move(items)).first->second);
  }
  if (const auto kafka = decoded.find(kafka_part); kafka != decoded.end()) {
    schema.kafka_clusters = std::move(kafka->second.kafka_clusters);
    schema.subscriptions = std::move(kafka->second.subscriptions);
    schema.has_older_ids = kafka->second.has_older_ids;
  }
  for_each_list([&](std::uint32_t list, auto items_of, auto name) {
    const auto first = decoded.lower_bound(list * root.parts_per_list);
    const auto last = decoded.lower_bound((list + 1) * root.parts_per_list);
    if (first == last) return;
    using Items = std::vector<std::ranges::range_value_t<decltype(items_of(schema))>>;
    Items added;
    for (auto part = first; part != last; ++part)
      std::ranges::move(items_of(part->second), std::back_inserter(added));
    std::ranges::sort(added, {}, name);
    Items& kept = items_of(schema);
    std::erase_if(kept, [&](const auto& item) {
      return decoded.contains(part_of(root, list, std::invoke(name, item)));
    });
    Items all;
    all.reserve(kept.size() + added.size());
    std::merge(std::move_iterator(kept.begin()), std::move_iterator(kept.end()),
               std::move_iterator(added.begin()), std::move_iterator(added.end()),
               std::back_inserter(all), [&name](const auto& one, const auto& other) {
                 return std::invoke(name, one) < std::invoke(name, other);
               });
    items_of(schema) = std::move(all);
  });
  forget_unused();
  return {};
}

void SchemaDecoder::share_handlers(wire::Schema& decoded) {
  for (wire::Deployment& deployment : decoded.deployments) {
    for (wire::Service& revision : deployment.services) {
      wire::SharedVector<wire::Handler>& own = revision.packed_handlers;
      if (own.empty()) continue;
      const std::uint64_t hash = hash64(wire::encode(wire::Service{.packed_handlers = own}));
      const auto& known = handlers_.try_emplace(hash, own).first->second;
      if (is_same_value(known, own)) own = known;
    }
  }
}

void SchemaDecoder::forget_unused() {
  std::erase_if(handlers_, [](const auto& entry) { return !entry.second.is_shared(); });
}

Result<metadata::Versioned> read_whole_schema(
    const std::function<metadata::Versioned(std::string_view key)>& get) {
  metadata::Versioned stored = get(schema_key);
  if (!is_schema_root(stored.value)) return stored;
  TRY(root, wire::decode<SchemaRoot>(stored.value));
  SchemaDecoder::Parts parts;
  for (const SchemaPart& part : root.parts) {
    parts[part.number] = get(schema_part_key(part.number));
    if (parts[part.number].version != part.version)
      return fail(Code::corrupt, "'" + schema_part_key(part.number) + "' does not fit the schema");
  }
  wire::Schema schema{.version = stored.version};
  TRY_VOID(SchemaDecoder().replace(schema, root, parts));
  stored.value = wire::encode(schema);
  return stored;
}

}  // namespace perdure::registry
