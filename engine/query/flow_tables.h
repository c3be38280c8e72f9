// The tables of flow control. They are derived from the schema and from stored rows, so they do not
// depend on what a leader has in memory.
#pragma once

#include "engine/query/table.h"

namespace perdure::query {

extern const Table sys_rules, sys_user_limits, sys_cluster_limits;  // flow_limits.cpp
extern const Table sys_vqueues, sys_vqueue_entry_status;            // flow_entries.cpp
extern const Table sys_vqueue_meta, sys_scheduler;                  // flow_queues.cpp

}  // namespace perdure::query
