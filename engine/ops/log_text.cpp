#include "engine/ops/log_text.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/match.h"
#include "engine/wire/command.h"
#include "engine/wire/compression.h"
#include "engine/wire/time_text.h"

namespace perdure::ops {
namespace {

// Whom a command is about.  Most name one invocation in the same way.
std::vector<wire::InvocationId> ids_of(const wire::Command& command) {
  return std::visit(
      [](const auto& body) -> std::vector<wire::InvocationId> {
        if constexpr (requires { body.ids; }) {
          return body.ids;
        } else if constexpr (requires { body.to.invocation; }) {
          return {body.to.invocation};
        } else if constexpr (requires { wire::InvocationId(body.id); }) {
          return {body.id};
        } else {
          return {};
        }
      },
      command.body);
}

std::string text_of(const wire::Command& command) {
  return std::visit(
      [](const auto& body) -> std::string {
        if constexpr (wire::Message<std::decay_t<decltype(body)>>) {
          return wire::show(body);
        } else {
          return "";
        }
      },
      command.body);
}

std::string producer_of(const wire::Record& record) {
  return match(
      record.producer, [](const std::monostate&) -> std::string { return "ingress"; },
      [](const wire::SelfProducer& self) -> std::string {
        return "leader " + std::to_string(self.epoch.raw()) + ":" + std::to_string(self.seq);
      },
      [](const wire::SourceProducer& source) -> std::string {
        return "partition " + std::to_string(source.partition.raw()) + ":" +
               std::to_string(source.seq);
      },
      [](const wire::RequestProducer& request) -> std::string {
        return "request " + wire::ulid_text(request.id());
      });
}

Json command_json(const wire::Command& command) {
  Json ids = Json::array();
  for (const wire::InvocationId& id : ids_of(command)) ids.push_back(id.text());
  return {{"command", name_of(command)}, {"ids", std::move(ids)}, {"text", text_of(command)}};
}

}  // namespace

Json loglet_json(const log::Chain& chain, std::size_t place) {
  const log::Loglet& loglet = chain.loglets[place];
  Json nodes = Json::array();
  for (const log::Member& member : loglet.nodeset) nodes.push_back(member.node.raw());
  return {{"id", loglet.id.raw()},
          {"base", loglet.base.raw()},
          {"tail", log::tail_of(chain, place).raw()},
          {"nodeset", std::move(nodes)},
          {"replication", log::to_text(loglet.replication)},
          {"sequencer", "N" + std::to_string(loglet.sequencer.raw()) + ":" +
                            std::to_string(loglet.incarnation.raw())}};
}

Json chain_json(PartitionId partition, const log::VersionedChain& chain) {
  Json loglets = Json::array();
  for (std::size_t i = 0; i < chain.chain.loglets.size(); ++i) {
    loglets.push_back(loglet_json(chain.chain, i));
  }
  return {{"id", partition.raw()},
          {"version", chain.version},
          {"trim_point", chain.chain.trim_point.raw()},
          {"sealed_tail", chain.chain.sealed_tail.raw()},
          {"loglets", std::move(loglets)}};
}

void add_record(Json& object, std::string_view bytes) {
  object["bytes"] = bytes.size();
  const Result<wire::Record> record = wire::decode_from_log(bytes);
  if (!record) {
    object["error"] = record.error().detail;
    return;
  }
  object["at"] = wire::instant_text(record->at, 3, "Z");
  object["producer"] = producer_of(*record);
  Json commands = Json::array();
  for (const wire::Command& command : record->commands) commands.push_back(command_json(command));
  object["commands"] = std::move(commands);
}

}  // namespace perdure::ops
