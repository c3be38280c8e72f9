#include "net/verbs/verbs.h"

namespace perdure::net {

void add_verbs(CLI::App& app, const Chosen& chosen) {
  add_health(app, chosen);
  add_cluster(app, chosen);
  add_log(app, chosen);
  add_backup(app, chosen);
  add_export(app, chosen);
}

}  // namespace perdure::net
