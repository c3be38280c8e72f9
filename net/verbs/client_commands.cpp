#include "net/verbs/client_commands.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <condition_variable>
#include <cstdio>
#include <memory>
#include <mutex>
#include <thread>

#include "net/client/commands.h"
#include "net/verbs/help.h"
#include "net/verbs/talk.h"

namespace perdure::net {
namespace {

using client::Port;

constexpr const char* retry_from_doc =
    "Run again from 'failed' (the default), from 'start', or from the journal entry with this "
    "index.";
constexpr const char* retry_force_doc = "Retry even after compensations or a change of state.";

struct ClientFlags {
  client::ServerFlags server;
  bool json = false;
};

// An empty value, as from a variable that is not set, must not select the default.
CLI::Option* add_text_flag(CLI::App* command, const char* name, const char* type, const char* doc,
                           const std::function<void(const std::string&)>& keep) {
  return command->add_option_function<std::string>(name, keep, doc)
      ->type_name(type)
      ->check([](const std::string& text) { return text.empty() ? "the value is empty" : ""; });
}

template <class Text>
std::function<void(const std::string&)> kept_in(Text& into) {
  return [&into](const std::string& text) { into = text; };
}

void add_repeatable_flag(CLI::App* command, const char* name, const char* type, const char* doc,
                         std::vector<std::string>& into) {
  command->add_option(name, into, doc)->type_name(type)->allow_extra_args(false);
}

void add_client_flags(CLI::App* command, Port port, ClientFlags& flags) {
  command->add_flag("--json", flags.json, "Print JSON instead of text.");
  const auto add = [command](const char* name, const char* type, std::string& into,
                             const char* doc) {
    add_text_flag(command, name, type, doc, kept_in(into))->group("Server");
  };
  client::ServerFlags& server = flags.server;
  if (port == Port::admin) {
    add("--admin", "URL", server.address,
        "The admin API, as a URL, HOST:PORT or unix:PATH. Default: PERDURE_ADMIN, then "
        "RESTATE_ADMIN_URL, then 127.0.0.1:9070.");
    add("--timeout", "DURATION", server.timeout, "Wait this long for a response. Default: 3m.");
  } else {
    add("--ingress", "URL", server.address,
        "The ingress, as a URL, HOST:PORT or unix:PATH. Default: PERDURE_INGRESS, then "
        "RESTATE_INGRESS_URL, then 127.0.0.1:8080.");
    add("--timeout", "DURATION", server.timeout,
        "Stop waiting after this time. The invocation continues.");
  }
  add("--token-file", "FILE", server.token_file,
      "File with a bearer token. Default: the token in RESTATE_AUTH_TOKEN.");
  add("--tls-ca", "FILE", server.tls.ca, "PEM file with the CA of the server's certificate.");
  add("--tls-cert", "FILE", server.tls.cert, "PEM file with a client certificate.");
  add("--tls-key", "FILE", server.tls.key, "PEM file with the private key for --tls-cert.");
}

int exit_code_of_client(const Result<void>& result) {
  const bool was_printed = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (result) return was_printed ? 0 : complain("cannot write to standard output", file_trouble);
  const Code code = result.error().code;
  if (code == Code::invalid) return complain(result.error().detail, 64);
  return complain(result.error().detail, code == Code::conflict ? refused : unreachable);
}

// A server waits minutes for a partition that has no leader.
void note_long_wait(const std::stop_token& finished) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, finished, std::chrono::seconds(10),
                                         [] { return false; });
  if (!finished.stop_requested())
    complain("still waiting; 'perdure cluster status' shows whether a partition is unavailable", 0);
}

// Makes `command` run a Request. Returns that for its flags to fill; it lives as long as `command`.
template <class Request>
Request& bind_request(CLI::App* command, Port port, const Chosen& chosen) {
  const auto request = std::make_shared<Request>();
  const auto flags = std::make_shared<ClientFlags>();
  add_client_flags(command, port, *flags);
  const auto send = [request, flags, port]() -> Result<void> {
    TRY(server, client::ApiClient::from_flags(port, flags->server));
    std::jthread reminder;
    if (port == Port::admin && ::isatty(STDERR_FILENO) != 0)
      reminder = std::jthread(note_long_wait);
    return client::run(server, *request, flags->json ? client::Output::json : client::Output::text);
  };
  command->callback([chosen, send] { chosen([send] { return exit_code_of_client(send()); }); });
  return *request;
}

void add_call(CLI::App& app, const Chosen& chosen) {
  CLI::App* const command = app.add_subcommand("call", "Call a handler, and print its result.");
  set_help(command,
           "It exits with 1 if the handler fails or the server refuses the call. With --json, it "
           "also prints the server's JSON for a send and for a failure.",
           {R"(perdure call Greeter/greet '"Ann"')", "perdure call Cart/ann/add @item.json",
            "perdure call Cart/ann/expire --delay 1h --idempotency-key order-17"});
  auto& call = bind_request<client::Call>(command, Port::ingress, chosen);
  command->add_option("TARGET", call.target, "SERVICE/HANDLER, or OBJECT/KEY/HANDLER.")->required();
  add_text_flag(command, "BODY", "BODY",
                "The input: JSON, @FILE, or - for standard input. It can be any bytes if a header "
                "gives its content-type.",
                kept_in(call.body));
  command->add_flag("--send", call.sends, "Print the invocation's id instead of waiting.");
  add_text_flag(command, "--delay", "DURATION", "Send the call, to start after this time.",
                kept_in(call.delay));
  add_text_flag(command, "--idempotency-key", "KEY",
                "Calls with the same key share one invocation.", kept_in(call.idempotency_key));
  add_text_flag(command, "--scope", "SCOPE", "Call in this scope.", kept_in(call.scope));
  add_repeatable_flag(command, "-H,--header", "HEADER", "Add a header, as 'NAME: VALUE'.",
                      call.headers);
  add_repeatable_flag(command, "--label", "NAME=VALUE", "Give the invocation a label.",
                      call.labels);
}

void add_deployments(CLI::App& app, const Chosen& chosen) {
  CLI::App* const group = app.add_subcommand("deployments", "Register or list deployments.");
  set_help(group->require_subcommand(1), "", {"perdure deployments register localhost:9080"});

  CLI::App* const add = group->add_subcommand("register", "Register the services of an endpoint.");
  set_help(add, "The server, not this command, must be able to reach the address.",
           {"perdure deployments register http://localhost:9080",
            "perdure deployments register https://orders.example.com --traffic-percent 5"});
  auto& wanted = bind_request<client::RegisterDeployment>(add, Port::admin, chosen);
  add->add_option("URL", wanted.address, "The endpoint, or the ARN of a Lambda function.")
      ->required();
  add->add_flag("--force", wanted.force,
                "Replace the deployment at this address, which can break its invocations.");
  add->add_flag("--breaking", wanted.breaking, "Allow a service to change its type.");
  add->add_flag("--dry-run", wanted.dry_run, "Show the result without storing it.");
  add->add_flag("--use-http-11,--use-http1.1", wanted.use_http_11,
                "Use HTTP/1.1, for an endpoint without HTTP/2.");
  add->add_option_function<double>(
         "--traffic-percent", [&wanted](double percent) { wanted.traffic_percent = percent; },
         "Give the deployment only this share of new invocations.")
      ->type_name("PERCENT")
      ->transform([](const std::string& text) {
        if (text.empty() || text == "%") throw CLI::ValidationError("the value is empty");
        return text.ends_with('%') ? text.substr(0, text.size() - 1) : text;
      });
  add_repeatable_flag(add, "-H,--header", "HEADER",
                      "Send this header, as 'NAME: VALUE', with every request to the endpoint.",
                      wanted.headers);

  CLI::App* const list = group->add_subcommand("list", "List the deployments and their services.");
  set_help(list, "", {"perdure deployments list"});
  bind_request<client::ListDeployments>(list, Port::admin, chosen);
}

void add_invocation_action(CLI::App& group, const std::string& action, const char* doc,
                           const Chosen& chosen) {
  CLI::App* const command = group.add_subcommand(action, doc);
  set_help(command, "", {"perdure invocations " + action + " inv_1..."});
  auto& act = bind_request<client::ActOnInvocations>(command, Port::admin, chosen);
  act.action = action;
  command->add_option("ID", act.ids, "One or more invocation ids.")->required();
  if (action == "resume" || action == "restart-as-new" || action == "retry") {
    add_text_flag(command, "--deployment", "ID", "Run on this deployment, or 'latest' or 'keep'.",
                  kept_in(act.deployment));
  }
  if (action == "restart-as-new") {
    add_text_flag(command, "--from", "N", "Keep the journal up to the entry with this index.",
                  kept_in(act.from))
        ->check(CLI::Range(0, 2'000'000'000));
  }
  if (action == "retry") {
    add_text_flag(command, "--from", "STEP", retry_from_doc, kept_in(act.from));
    command->add_flag("--force", act.force, retry_force_doc);
  }
}

void add_invocations(CLI::App& app, const Chosen& chosen) {
  CLI::App* const group = app.add_subcommand("invocations", "List, show or manage invocations.");
  set_help(group->require_subcommand(1), "", {"perdure invocations list --status paused"});

  CLI::App* const list = group->add_subcommand("list", "List invocations, newest first.");
  set_help(list, "", {"perdure invocations list --service Cart --status backing-off,paused"});
  auto& filter = bind_request<client::ListInvocations>(list, Port::admin, chosen);
  add_repeatable_flag(list, "--status", "STATUS",
                      "Any of scheduled, pending, ready, running, backing-off, suspended, paused, "
                      "completed, succeeded and failed.",
                      filter.statuses);
  add_text_flag(list, "--service", "NAME", "Only of this service.", kept_in(filter.service));
  add_text_flag(list, "--handler", "NAME", "Only of this handler.", kept_in(filter.handler));
  add_text_flag(list, "--key", "KEY", "Only of this object or workflow.", kept_in(filter.key));
  add_repeatable_flag(list, "--label", "[NAME=]VALUE", "Only with this label.", filter.labels);
  list->add_option("--limit", filter.limit, "List at most this many, up to 50,000. Default: 50.")
      ->type_name("N")
      ->check(CLI::Range(1, 50'000));

  CLI::App* const show = group->add_subcommand("show", "Show an invocation and its journal.");
  set_help(show, "It shows the last 1,000 entries.", {"perdure invocations show inv_1..."});
  auto& shown = bind_request<client::ShowInvocation>(show, Port::admin, chosen);
  show->add_option("ID", shown.id, "The invocation's id.")->required();

  for (const auto& [action, doc] : std::initializer_list<std::pair<const char*, const char*>>{
           {"cancel", "Raise a terminal error in the handler, which can clean up."},
           {"kill", "End an invocation without running more of its code."},
           {"pause", "Stop the attempts of an invocation."},
           {"resume", "Continue a paused invocation, or retry a failing one now."},
           {"retry", "Run a failed invocation again, keeping its id and its earlier steps."},
           {"restart-as-new", "Run a completed invocation again under a new id."},
           {"purge", "Delete a completed invocation."},
           {"purge-journal", "Delete the journal of a completed invocation."}})
    add_invocation_action(*group, action, doc, chosen);

  CLI::App* const send =
      group->add_subcommand("signal", "Send a signal that an invocation waits for.");
  set_help(send, "", {"perdure invocations signal inv_1... approval true"});
  auto& signal = bind_request<client::SignalInvocation>(send, Port::admin, chosen);
  send->add_option("ID", signal.id, "The invocation's id.")->required();
  send->add_option("SIGNAL", signal.signal, "The signal's name, or an awakeable's number.")
      ->required();
  CLI::Option* const value =
      add_text_flag(send, "VALUE", "JSON", "Its value.", kept_in(signal.value));
  add_text_flag(send, "--failure", "MESSAGE", "Send a failure instead.", kept_in(signal.failure))
      ->excludes(value);
}

void add_hooks(CLI::App& app, const Chosen& chosen) {
  CLI::App* const group =
      app.add_subcommand("hooks", "Have failed and overdue invocations reported to a handler.");
  const char* const example =
      "perdure hooks put orders --source 'Order/*' --on failed,paused --target Ops/alert";
  set_help(group->require_subcommand(1), "", {example});

  CLI::App* const put = group->add_subcommand("put", "Create or replace a hook.");
  set_help(put, "", {example});
  auto& hook = bind_request<client::PutHook>(put, Port::admin, chosen);
  put->add_option("NAME", hook.name, "The hook's name.")->required();
  add_text_flag(put, "--source", "SERVICE/HANDLER",
                "Whose invocations it reports; * matches any text.", kept_in(hook.source))
      ->required();
  add_repeatable_flag(put, "--on", "EVENT", "Any of failed, paused, killed and overdue.",
                      hook.events);
  add_text_flag(put, "--after", "DURATION", "An unfinished invocation is overdue after this time.",
                kept_in(hook.after));
  add_text_flag(put, "--target", "TARGET",
                "The handler to call, as SERVICE/HANDLER or OBJECT/KEY/HANDLER.",
                kept_in(hook.target))
      ->required();

  CLI::App* const list = group->add_subcommand("list", "List the hooks.");
  set_help(list, "", {"perdure hooks list"});
  bind_request<client::ListHooks>(list, Port::admin, chosen);

  CLI::App* const remove = group->add_subcommand("delete", "Delete a hook.");
  set_help(remove, "", {"perdure hooks delete orders"});
  remove
      ->add_option("NAME", bind_request<client::DeleteHook>(remove, Port::admin, chosen).name,
                   "The hook's name.")
      ->required();
}

void add_jobs(CLI::App& app, const Chosen& chosen) {
  CLI::App* const group =
      app.add_subcommand("jobs", "Apply an action to every invocation that matches a filter.");
  const char* const example =
      R"(perdure jobs start retry "target_service_name = 'Order'" --dry-run)";
  const char* const wait_doc =
      "Wait until the job ends. Exit with 1 if an action failed, or if all were skipped.";
  set_help(group->require_subcommand(1), "", {example});

  CLI::App* const start = group->add_subcommand("start", "Start a job, or show what it would do.");
  set_help(start, "", {example});
  auto& job = bind_request<client::StartJob>(start, Port::admin, chosen);
  start
      ->add_option("ACTION", job.action,
                   "cancel, kill, pause, resume, retry, restart-as-new, purge or purge-journal.")
      ->required();
  start->add_option("FILTER", job.filter, "A SQL condition on sys_invocation.")->required();
  add_text_flag(start, "--deployment", "ID", "Run on this deployment, or 'latest' or 'keep'.",
                kept_in(job.deployment));
  add_text_flag(start, "--from", "STEP", retry_from_doc, kept_in(job.from));
  start->add_flag("--force", job.force, retry_force_doc);
  start->add_option("--rate", job.rate, "Actions per second. Default and limit: 2500.")
      ->type_name("N");
  CLI::Option* const dry_run =
      start->add_flag("--dry-run", job.dry_run, "Only show what it would do.");
  start->add_flag("--wait", job.waits, wait_doc)->excludes(dry_run);

  CLI::App* const list = group->add_subcommand("list", "List the last 20 jobs.");
  set_help(list, "", {"perdure jobs list"});
  bind_request<client::ListJobs>(list, Port::admin, chosen);

  for (const bool stops : {false, true}) {
    CLI::App* const command =
        stops ? group->add_subcommand("stop", "Stop a job. What it has done stays.")
              : group->add_subcommand("show", "Show the progress of a job.");
    set_help(command, "", {"perdure jobs " + command->get_name() + " job_..."});
    auto& shown = bind_request<client::ShowJob>(command, Port::admin, chosen);
    shown.stops = stops;
    command->add_option("ID", shown.id, "The job's id.")->required();
    if (!stops) command->add_flag("--wait", shown.waits, wait_doc);
  }
}

void add_sql(CLI::App& app, const Chosen& chosen) {
  CLI::App* const command =
      app.add_subcommand("sql", "Run a SQL query, or print the reference of all tables.");
  set_help(command, "The result omits a column that is NULL in every row.",
           {R"(perdure sql "SELECT status, count(*) FROM sys_invocation GROUP BY status")",
            "perdure sql"});
  auto& query = bind_request<client::Query>(command, Port::admin, [command, chosen](Run run) {
    if (command->count("QUERY") > 0) chosen(std::move(run));
  });
  const std::vector<CLI::Option*> flags = command->get_options();
  CLI::Option* const text = add_text_flag(
      command, "QUERY", "QUERY", "The query, @FILE, or - for standard input.", kept_in(query.sql));
  for (CLI::Option* const flag : flags) {
    if (flag != command->get_help_ptr()) flag->needs(text);
  }
  command->add_flag("--markdown")
      ->description("Print the reference, as without QUERY.")
      ->excludes(text);
}

}  // namespace

void add_client_commands(CLI::App& app, const Chosen& chosen) {
  add_call(app, chosen);
  add_deployments(app, chosen);
  add_invocations(app, chosen);
  add_jobs(app, chosen);
  add_hooks(app, chosen);
  add_sql(app, chosen);
}

}  // namespace perdure::net
