// Registers, patches and removes; prints the schema after each step.
//
//     declare URI SERVICE:TYPE:HANDLER,-PRIVATE_HANDLER ... [force=1] [breaking=1] [share=S]
//     patch SERVICE [public=0] [idempotency=ms] [workflow=ms] [ttl=ms]
//     update N URI SERVICE:… ... [overwrite=1] [speaks=V]     V: the newest protocol there
//     remove N                     the N-th deployment ever made
//     share N S    rollback N    pause N       S: hundredths of a percent
//     route SERVICE HANDLER        the deployments of 60 invocations, each with its own key
#include "engine/registry/schema_rules.h"

#include <cstring>
#include <iostream>
#include <sstream>

#include "engine/wire/new_invocation.h"
#include "engine/wire/traffic_split.h"
#include "tests/support/script.h"

namespace {

using namespace perdure;

wire::Schema schema;
std::uint64_t made = 0;

std::string name_of(wire::DeploymentId id) { return "d" + std::to_string(id.ulid.low); }

std::string shown() {
  std::ostringstream out;
  out << "version " << schema.version << '\n';
  for (const auto& deployment : schema.deployments) {
    out << name_of(deployment.id) << ' ' << deployment.uri;
    for (const auto& service : deployment.services)
      out << ' ' << service.name << '@' << service.revision;
    out << '\n';
  }
  for (const auto& service : schema.services) {
    out << service.name << ' ' << wire::name_of(service.type) << " revision " << service.revision
        << " on " << name_of(service.deployment) << ':';
    for (const auto& handler : service.handlers) {
      out << (handler.options.ingress_private.value_or(false) ? " -" : " ") << handler.name;
    }
    if (service.options.ingress_private.value_or(false)) out << ", private";
    if (const auto kept = service.options.idempotency_retention)
      out << ", idempotency " << kept->count();
    if (const auto kept = service.options.workflow_completion_retention)
      out << ", workflow " << kept->count();
    if (const auto ttl = service.state_ttl)
      out << ", ttl " << ttl->duration.count() << " since version " << ttl->enabled_in;
    if (const auto split = service.split)
      out << ", " << split->share << " to " << name_of(split->deployment);
    out << '\n';
  }
  return out.str();
}

std::string refused(const registry::SchemaError& error) {
  return "refused " + std::to_string(error.status) + ' ' + error.code +
         (error.code.empty() ? "" : " ") + error.message + '\n';
}

wire::Service service_of(const std::string& word) {
  std::istringstream in(word);
  std::string name, type, handlers, handler;
  std::getline(in, name, ':'), std::getline(in, type, ':'), std::getline(in, handlers, ':');
  wire::Service service{.name = name,
                        .type = type == "object"     ? wire::ServiceType::virtual_object
                                : type == "workflow" ? wire::ServiceType::workflow
                                                     : wire::ServiceType::service};
  std::istringstream list(handlers);
  while (std::getline(list, handler, ',')) {
    const bool is_private = handler.starts_with('-');
    service.handlers.push_back({.name = handler.substr(is_private ? 1 : 0)});
    if (is_private) service.handlers.back().options.ingress_private = true;
  }
  return service;
}

// From word number `first` on: a place, and what is served there.
registry::OrSchemaError<registry::Declared> declared_in(const tests::Command& command,
                                                        std::size_t first) {
  const auto uri = registry::normalised_uri(command.words.at(first));
  if (!uri) return std::unexpected(uri.error());
  registry::Declared declared{.uri = *uri};
  for (std::size_t i = first + 1; i < command.words.size(); ++i) {
    declared.manifest.services.push_back(service_of(command.words[i]));
  }
  const auto speaks = command.fields.find("speaks");
  if (speaks != command.fields.end()) {
    declared.manifest.max_protocol_version = static_cast<std::uint32_t>(std::stoul(speaks->second));
  }
  return declared;
}

std::string declare(const tests::Command& command) {
  const auto declared = declared_in(command, 0);
  if (!declared) return refused(declared.error());
  registry::RegisterOptions options{.force = command.fields.contains("force"),
                                    .breaking = command.fields.contains("breaking")};
  if (command.fields.contains("share"))
    options.traffic_share = std::stoul(command.fields.at("share"));
  const auto changed = registry::register_deployment(
      schema, *declared, options, wire::DeploymentId{{.high = 0, .low = ++made}}, WallTime{});
  if (!changed) return refused(changed.error());
  schema = changed->schema;
  return std::string(changed->created ? "created " : "known ") + name_of(changed->deployment) +
         '\n' + shown();
}

std::string route(const tests::Command& command) {
  const wire::Service& service = *schema.find_service(command.words.at(0));
  std::string sides;
  for (std::uint64_t i = 0; i < 60; ++i) {
    // An object's invocations all have the same id here, so only the key can decide.
    const bool is_keyed = service.type != wire::ServiceType::service;
    const wire::Target target =
        wire::target_of(service, {.name = command.words.at(1)}, is_keyed ? std::to_string(i) : "");
    const wire::InvocationId id{.uuid = {.high = 1, .low = is_keyed ? 0 : i}};
    sides += std::to_string(wire::choose_deployment(schema, service, id, target).ulid.low);
  }
  return sides + '\n';
}

std::string change_traffic(const tests::Command& command) {
  const wire::DeploymentId id{{.high = 0, .low = std::stoul(command.words.at(0))}};
  if (command.verb == "pause") {
    schema.flow.cluster_limits = {{.subject = "/" + id.text(), .is_paused = true}};
    return "";
  }
  const auto done =
      command.verb == "rollback"
          ? wire::roll_back(schema, id)
          : wire::set_share(schema, id,
                            static_cast<std::uint32_t>(std::stoul(command.words.at(1))));
  return done ? shown() : refused(done.error());
}

std::string answer(const tests::Command& command) {
  const auto span = [&](const char* name) -> std::optional<std::chrono::milliseconds> {
    const auto found = command.fields.find(name);
    if (found == command.fields.end()) return std::nullopt;
    return std::chrono::milliseconds(std::stol(found->second));
  };
  if (command.verb == "declare") return declare(command);
  if (command.verb == "route") return route(command);
  if (command.verb == "share" || command.verb == "rollback" || command.verb == "pause") {
    return change_traffic(command);
  }
  registry::OrSchemaError<wire::Schema> next = schema;
  if (command.verb == "patch") {
    registry::ServicePatch patch{.idempotency_retention = span("idempotency"),
                                 .workflow_completion_retention = span("workflow"),
                                 .state_ttl = span("ttl")};
    if (command.fields.contains("public")) patch.is_public = command.fields.at("public") == "1";
    next = registry::modify_service(schema, command.words.at(0), patch);
  } else if (command.verb == "remove" || command.verb == "update") {
    const wire::DeploymentId id{{.high = 0, .low = std::stoul(command.words.at(0))}};
    if (command.verb == "remove") {
      next = registry::remove_deployment(schema, id);
    } else {
      next = registry::update_deployment(schema, id,
                                         {.declared = declared_in(command, 1).value(),
                                          .overwrite = command.fields.contains("overwrite")});
    }
  } else {
    return "no such verb\n";
  }
  if (!next) return refused(next.error());
  schema = *next;
  return shown();
}

}  // namespace

int main(int count, char** words) {
  const bool rewrite = count > 2 && std::strcmp(words[2], "--rewrite") == 0;
  return tests::run_script(words[1], rewrite, answer);
}
