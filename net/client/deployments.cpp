// `perdure deployments`
#include <nlohmann/json.hpp>

#include "engine/base/number.h"
#include "engine/wire/json.h"
#include "engine/wire/values.h"
#include "net/client/commands.h"
#include "net/client/terminal.h"
#include "net/client/text.h"
#include "net/verbs/table.h"

namespace perdure::net::client {
namespace {

Result<nlohmann::json> registration_of(const RegisterDeployment& wanted) {
  nlohmann::json body = {
      {"force", wanted.force}, {"breaking", wanted.breaking}, {"dry_run", wanted.dry_run}};
  std::string address(wire::bare_value(wanted.address));
  if (number_in<std::uint16_t>(address)) address.insert(0, ":");
  if (address.starts_with(':')) address.insert(0, "localhost");
  if (address.starts_with("arn:")) {
    body["arn"] = address;
  } else {
    body["uri"] = address.contains("://") ? address : "http://" + address;
  }
  if (wanted.use_http_11) body["use_http_11"] = true;
  if (wanted.traffic_percent) {
    // JSON would turn NaN into null, which means all traffic.
    const bool is_percentage = *wanted.traffic_percent >= 0 && *wanted.traffic_percent <= 100;
    if (!is_percentage) return fail(Code::invalid, "--traffic-percent must be from 0 to 100");
    body["traffic_percent"] = *wanted.traffic_percent;
  }
  TRY(headers, header_arguments(wanted.headers));
  for (const io::Header& header : headers) {
    if (!body["additional_headers"].emplace(header.name, header.value).second)
      return fail(Code::invalid, "--header '" + header.name + "' is given more than once");
  }
  return body;
}

std::string outcome_of(const RegisterDeployment& wanted, bool is_new, const std::string& id) {
  if (!is_new && !wanted.force)
    return id + " already has this address, and is unchanged. --force replaces it.";
  if (wanted.dry_run) return is_new ? "Would register a deployment." : "Would replace " + id + ".";
  return (is_new ? "Registered " : "Replaced ") + id + ".";
}

}  // namespace

Result<void> run(const ApiClient& admin, const RegisterDeployment& wanted, Output output) {
  TRY(body, registration_of(wanted));
  TRY(answer, admin.send({.method = "POST",
                          .target = "/deployments",
                          .headers = {{"content-type", "application/json"}}},
                         json_text(body)));
  const auto deployment = wire::json_from_text<nlohmann::json>(answer.body, 256);
  if (answer.status / 100 != 2 || !deployment || !deployment->contains("id")) {
    Error error = admin.refusal(answer).error();
    constexpr std::string_view field = "use_http_11";
    if (const std::size_t at = error.detail.find(field); at != std::string::npos)
      error.detail.replace(at, field.size(), "--use-http-11");
    return std::unexpected(std::move(error));
  }
  if (output == Output::json) {
    print(answer.body + "\n");
    return {};
  }
  Table services({"SERVICE", "TYPE", "REVISION", "HANDLERS"});
  for (const nlohmann::json& service : member(*deployment, "services")) {
    services.add({one_line(member_text(service, "name")), one_line(member_text(service, "ty")),
                  one_line(member_text(service, "revision")),
                  joined_members(member(service, "handlers"), "name")});
  }
  print(outcome_of(wanted, answer.status == 201, one_line(member_text(*deployment, "id"))) + "\n" +
        services.text());
  for (const nlohmann::json& info : member(*deployment, "info"))
    print_note(printable_lines(member_text(info, "message")));
  return {};
}

Result<void> run(const ApiClient& admin, const ListDeployments&, Output output) {
  TRY(list, admin.json("GET", "/deployments"));
  if (!list.contains("deployments"))
    return fail(Code::conflict, admin.name() + " sent no list of deployments" + admin.advice);
  Table table({"ID", "ADDRESS", "CREATED", "SERVICES"});
  for (const nlohmann::json& deployment : member(list, "deployments")) {
    const std::string created = member_text(deployment, "created_at");
    table.add({one_line(member_text(deployment, "id")),
               one_line(member_text(deployment, "uri") + member_text(deployment, "arn")),
               one_line(created.substr(0, created.find_first_of(".Z")) + "Z"),
               joined_members(member(deployment, "services"), "name")});
  }
  print(output == Output::json ? json_text(list) + "\n" : table.text());
  return {};
}

}  // namespace perdure::net::client
