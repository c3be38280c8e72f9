// The cases of the contract. Each draws its settings and steps, and checks what docs/user says
// must follow from them. They run side by side, so each uses only names that start with its own.
#pragma once

#include "sim/perdure/contract/session.h"

namespace perdure::sim::contract {

// These check times, or counts of attempts, which hold only without faults.
void check_retries(Session& session);
void check_timeouts(Session& session);
void check_timers(Session& session);
void check_delayed_order(Session& session);
void check_invocation_pauses(Session& session);
void check_flow_pauses(Session& session);
void check_deployments(Session& session);
void check_registration(Session& session);
void check_concurrent_registrations(Session& session);
void check_retention(Session& session);
void check_state(Session& session);
void check_actions(Session& session);
void check_journal(Session& session);
void check_ticks(Session& session);
void check_missing_target(Session& session);
void check_removed_handler(Session& session);
void check_hooks(Session& session);
void check_labels(Session& session);
void check_retry_in_place(Session& session);
void check_signals(Session& session);
void check_prompt_cancel(Session& session);
void check_delivery(Session& session);  // Only one may run, because all share one topic.
void check_cluster_views(Session& session);

// This one affects the deployments of all cases, so it runs after them.
void check_pruning(Session& session);

// These read settings back, which must also work under faults.
void check_service_settings(Session& session);
void check_limit_settings(Session& session);
void check_rule_settings(Session& session);
void check_schedule_settings(Session& session);
void check_kafka_settings(Session& session);

}  // namespace perdure::sim::contract
