// The routes of flow control (docs/user/flow_control.md). They read and edit `Schema::flow`.
#pragma once

#include "engine/admin/routes.h"

namespace perdure::admin {

// limit_rules.cpp
MaybeReply upsert_rules(Call& call);
MaybeReply delete_rules(Call& call);

// limits.cpp
MaybeReply list_limits(Call& call);
MaybeReply get_service_limit(Call& call);  // These three also take a handler.
MaybeReply put_service_limit(Call& call);
MaybeReply delete_service_limit(Call& call);
MaybeReply get_deployment_limit(Call& call);
MaybeReply put_deployment_limit(Call& call);
MaybeReply delete_deployment_limit(Call& call);
MaybeReply pause_service(Call& call);
MaybeReply resume_service(Call& call);
MaybeReply pause_deployment(Call& call);
MaybeReply resume_deployment(Call& call);
MaybeReply pause_queue(Call& call);
MaybeReply resume_queue(Call& call);

}  // namespace perdure::admin
