// `perdure hooks`
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "engine/s3/signature.h"
#include "net/client/commands.h"
#include "net/client/terminal.h"
#include "net/client/text.h"
#include "net/verbs/table.h"

namespace perdure::net::client {
namespace {

void print_hooks(const nlohmann::json& hooks) {
  Table table({"NAME", "SOURCE", "ON", "AFTER", "TARGET"});
  for (const nlohmann::json& hook : hooks) {
    std::string events;
    for (const nlohmann::json& event : member(hook, "on"))
      events += (events.empty() ? "" : ",") + (event.is_string() ? event.get<std::string>() : "");
    table.add({one_line(member_text(hook, "name")), one_line(member_text(hook, "source")),
               one_line(events), one_line(member_text(hook, "after")),
               one_line(member_text(hook, "target"))});
  }
  print(table.text());
  for (const nlohmann::json& hook : hooks) {
    for (const nlohmann::json& info : member(hook, "info"))
      print_note(one_line(member_text(hook, "name") + ": " + member_text(info, "message")));
  }
}

}  // namespace

Result<void> run(const ApiClient& admin, const PutHook& hook, Output output) {
  nlohmann::json body = {{"source", hook.source},
                         {"on", fmt::format("{}", fmt::join(hook.events, ","))},
                         {"target", hook.target}};
  if (hook.after) body["after"] = *hook.after;
  TRY(stored, admin.json("PUT", "/hooks/" + s3::uri_encode(hook.name), json_text(body)));
  if (output == Output::json) print(json_text(stored) + "\n");
  if (output == Output::text) print_hooks(nlohmann::json::array({stored}));
  return {};
}

Result<void> run(const ApiClient& admin, const ListHooks& /*list*/, Output output) {
  TRY(all, admin.json("GET", "/hooks"));
  if (output == Output::json) print(json_text(all) + "\n");
  if (output == Output::text) print_hooks(member(all, "hooks"));
  return {};
}

Result<void> run(const ApiClient& admin, const DeleteHook& hook, Output output) {
  TRY_VOID(admin.send_json("DELETE", "/hooks/" + s3::uri_encode(hook.name)));
  print((output == Output::json ? json_text({{"name", hook.name}})
                                : "deleted " + one_line(hook.name)) +
        "\n");
  return {};
}

}  // namespace perdure::net::client
