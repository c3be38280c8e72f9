// compat/log_text.h
//
// The functions of engine/node/log_text.h in earlier releases, built on engine/ops/log_text.h.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "engine/node/json_object.h"
#include "engine/ops/log_text.h"

namespace perdure::node {

inline void put_members(JsonObject& object, const ops::Json& members) {
  for (const auto& member : members.items()) {
    std::string& out = object.member(member.key());
    out += ops::json_line(member.value());
    out.pop_back();  // the newline
  }
}

inline void put_loglet(JsonObject& object, const log::Chain& chain, std::size_t place) {
  put_members(object, ops::loglet_json(chain, place));
}

inline void append_chain(std::string& out, PartitionId partition,
                         const log::VersionedChain& chain) {
  JsonObject object(out);
  put_members(object, ops::chain_json(partition, chain));
}

inline void put_record(JsonObject& object, std::string_view bytes) {
  ops::Json members = ops::Json::object();
  ops::add_record(members, bytes);
  put_members(object, members);
}

}  // namespace perdure::node
