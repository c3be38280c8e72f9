#include "engine/admin/option_notices.h"

#include <algorithm>
#include <map>
#include <set>

#include "engine/wire/failure_retention.h"
#include "engine/wire/labels.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/read_mode.h"
#include "engine/wire/time_text.h"

namespace perdure::admin {
namespace {

// Merges the handlers that have the same notice into one message.
class HandlerNotices {
 public:
  void add(const std::string& notice, const wire::Handler& handler) {
    std::string& names = handlers_[notice];
    names.append(names.empty() ? "" : ", ").append(handler.name);
  }

  std::vector<std::string> messages(const wire::Service& service) const {
    std::vector<std::string> all;
    for (const auto& [notice, names] : handlers_) {
      all.emplace_back(notice)
          .append(" Affected handlers of '")
          .append(service.name)
          .append("': ")
          .append(names)
          .append(".");
    }
    return all;
  }

 private:
  std::map<std::string, std::string> handlers_;
};

std::string override_notice(const std::string& option, std::string_view own) {
  return "'" + option + "' is not applied to a handler that sets its own value, here " +
         std::string(own) +
         (option == "reads" ? ". Patch the handler instead."
                            : ". Change it in the handler's code.");
}

std::string cap_notice(const wire::EffectiveOptions& options, wire::HandlerType type,
                       std::chrono::milliseconds kept) {
  return "'journal_retention' is " + wire::duration_text(options.journal_retention) + ", but " +
         (type == wire::HandlerType::workflow ? "'workflow_completion_retention'"
                                              : "for calls through the ingress or with an "
                                                "idempotency key, 'idempotency_retention'") +
         " limits it to " + wire::duration_text(kept) + ". Raise that too.";
}

}  // namespace

std::vector<std::string> capped_journals(const wire::Service& service,
                                         const wire::EffectiveOptions& defaults) {
  HandlerNotices notices;
  for (const wire::Handler& handler : service.handlers) {
    if (!service.options.journal_retention && !handler.options.journal_retention) continue;
    const wire::EffectiveOptions options = wire::effective(service, handler, defaults);
    // The ingress gives every call an idempotency key, except those to a workflow.
    const bool has_key = service.type != wire::ServiceType::workflow;
    const auto kept = wire::retention_of(options, handler.type, has_key).journal;
    if (kept < options.journal_retention)
      notices.add(cap_notice(options, handler.type, kept), handler);
  }
  return notices.messages(service);
}

std::vector<std::string> overridden_options(const wire::Service& service,
                                            const wire::ServicePatch& patch) {
  using Span = std::optional<std::chrono::milliseconds>;
  HandlerNotices notices;
  for (const wire::Handler& handler : service.handlers) {
    const wire::HandlerOptions& own = handler.options;
    const auto compare = [&](const char* option, const Span& patched, const Span& kept) {
      if (patched && kept && patched != kept)
        notices.add(override_notice(option, wire::duration_text(*kept)), handler);
    };
    compare("idempotency_retention", patch.idempotency_retention, own.idempotency_retention);
    compare("workflow_completion_retention", patch.workflow_completion_retention,
            own.workflow_completion_retention);
    compare("journal_retention", patch.journal_retention, own.journal_retention);
    compare("inactivity_timeout", patch.inactivity_timeout, own.inactivity_timeout);
    compare("abort_timeout", patch.abort_timeout, own.abort_timeout);
    compare("failure_retention", patch.failure_retention,
            wire::failure_retention_in(handler.metadata));
    if (patch.is_public && own.ingress_private == patch.is_public)
      notices.add(override_notice("public", *patch.is_public ? "false" : "true"), handler);
    if (!patch.reads || handler.type != wire::HandlerType::shared) continue;
    if (patch.keep == true)
      notices.add("'keep' does not apply to 'reads'. Set perdure.reads in the code.", handler);
    const wire::ReadMode mode = wire::read_mode_of(service, handler);
    if (wire::read_mode_from_text(*patch.reads).value_or(mode) != mode)
      notices.add(override_notice("reads", wire::name_of(mode)), handler);
  }
  return notices.messages(service);
}

std::vector<std::string> unknown_settings(const wire::Service& service) {
  std::set<std::string> keys;
  const auto collect = [&keys](const std::vector<wire::KeyValue>& metadata) {
    for (const auto& [key, value] : metadata) {
      if (key.starts_with("perdure.") && !key.starts_with(wire::label_path_prefix) &&
          key != wire::failure_retention_key && key != wire::read_mode_key)
        keys.insert(key);
    }
  };
  collect(service.metadata);
  for (const wire::Handler& handler : service.handlers) collect(handler.metadata);
  std::vector<std::string> notices;
  notices.reserve(keys.size());
  for (const std::string& key : keys) {
    notices.push_back("The metadata '" + key + "' of '" + service.name +
                      "' has no effect. The settings are perdure.label.NAME, "
                      "perdure.failure_retention and perdure.reads.");
  }
  return notices;
}

PatchedOptions patched_options(const wire::Schema& schema) {
  PatchedOptions all;
  for (const wire::Service& service : schema.services) {
    if (!service.patched.empty()) all[service.name] = service.patched;
  }
  return all;
}

std::vector<std::string> inheritance_notices(const wire::Schema& schema,
                                             const wire::Service& revision,
                                             const PatchedOptions& before) {
  std::vector<std::string> notices;
  std::string reset;
  if (const auto patched = before.find(revision.name); patched != before.end()) {
    for (const std::string& name : patched->second) {
      if (std::ranges::count(revision.patched, name) == 0)
        reset += (reset.empty() ? "" : ", ") + name;
    }
  }
  if (!reset.empty()) {
    notices.push_back("This revision of '" + revision.name + "' resets the patched " + reset +
                      ". A patch with \"keep\": true also holds for later revisions.");
  }
  const wire::Service* service = schema.find_service(revision.name);
  if (service != nullptr && service->kept && service->kept->options.ingress_private == true)
    notices.push_back("'" + revision.name + "' stays private, as it was patched.");
  return notices;
}

PrivateHandlers private_handlers(const wire::Schema& schema) {
  PrivateHandlers all;
  for (const wire::Service& service : schema.services) {
    for (const wire::Handler& handler : service.handlers) {
      if (wire::effective(service, handler).ingress_private)
        all.insert(service.name + "/" + handler.name);
    }
  }
  return all;
}

std::vector<std::string> exposure_notices(const wire::Service& service,
                                          const PrivateHandlers& before) {
  HandlerNotices notices;
  for (const wire::Handler& handler : service.handlers) {
    if (!wire::effective(service, handler).ingress_private &&
        before.contains(service.name + "/" + handler.name))
      notices.add("This revision makes private handlers public.", handler);
  }
  return notices.messages(service);
}

}  // namespace perdure::admin
