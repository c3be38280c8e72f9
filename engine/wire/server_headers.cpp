#include "engine/wire/server_headers.h"

#include "engine/wire/schedule.h"

namespace perdure::wire {

bool is_server_header(std::string_view name) {
  if (name.starts_with("kafka.")) {
    return name == "kafka.topic" || name == "kafka.partition" || name == "kafka.offset" ||
           name == "kafka.timestamp" || name == "kafka.key";
  }
  return name == "restate.subscription.id" || name == "x-restate-ingress-path" ||
         name.starts_with(schedule_name_header);
}

}  // namespace perdure::wire
