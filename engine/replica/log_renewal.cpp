#include "engine/replica/log_renewal.h"

namespace perdure::replica {

LogRenewal::Step LogRenewal::poll(log::NodesetFitness fitness, Instant now) {
  if (fitness == log::NodesetFitness::cannot_write) return Step::renew;
  if (fitness == log::NodesetFitness::well) {
    deadline_.reset();
    return Step::keep;
  }
  if (!deadline_) {
    deadline_ = now + (fitness == log::NodesetFitness::fragile ? fragile_for : better_for);
  }
  return now >= *deadline_ ? Step::drain_and_renew : Step::keep;
}

}  // namespace perdure::replica
