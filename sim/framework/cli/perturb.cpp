#include "sim/framework/cli/perturb.h"

#include <stdlib.h>
#include <sys/personality.h>
#include <unistd.h>

#include "sim/framework/cli/self.h"

namespace perdure::sim::cli {

void become(Twin twin) {
  ::setenv("LC_ALL", "C", 1);
  ::setenv("TZ", twin == Twin::plain ? "UTC" : "Pacific/Auckland", 1);
  if (twin == Twin::plain) return;
  ::personality(ADDR_NO_RANDOMIZE);
  ::setenv("MALLOC_PERTURB_", "165", 1);
  // What goes through malloc's cache is not filled, and that is nearly all that is small.
  // A guest process promises the same addresses in every run, which depend on that cache.
  if (!self().has_guest_processes) ::setenv("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0", 1);
  ::setenv("PERDURE_SIM_TWIN", std::string(777, 'x').c_str(), 1);
  [[maybe_unused]] const int moved = ::chdir("/");
}

std::string perturbations() {
  return "address randomisation off, heap filled with a pattern, time zone Pacific/Auckland, more "
         "environment variables, working directory /";
}

}  // namespace perdure::sim::cli
