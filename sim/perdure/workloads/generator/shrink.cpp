#include "sim/perdure/workloads/generator/shrink.h"

#include <numeric>
#include <ranges>
#include <vector>

#include "sim/framework/shrink/shrink.h"

namespace perdure::sim::generator {
namespace {

namespace pb = google::protobuf;

// Whether the whole application still fails, as it is now.
using StillFails = std::function<bool()>;

void remove_elements(pb::Message& message, const pb::FieldDescriptor* field,
                     const StillFails& still_fails) {
  const pb::Reflection& reflection = *message.GetReflection();
  const std::unique_ptr<pb::Message> original(message.New());
  original->CopyFrom(message);
  const auto keep_only = [&](const std::vector<int>& indices) {
    reflection.ClearField(&message, field);
    for (const int index : indices) {
      reflection.AddMessage(&message, field)
          ->CopyFrom(reflection.GetRepeatedMessage(*original, field, index));
    }
  };
  std::vector<int> all(static_cast<std::size_t>(reflection.FieldSize(message, field)));
  std::iota(all.begin(), all.end(), 0);
  keep_only(minimal<int>(all, [&](const std::vector<int>& some) {
    keep_only(some);
    return still_fails();
  }));
}

// Returns whether the field was removed.
bool remove_field(pb::Message& message, const pb::FieldDescriptor* field,
                  const StillFails& still_fails) {
  const std::unique_ptr<pb::Message> original(message.New());
  original->CopyFrom(message);
  message.GetReflection()->ClearField(&message, field);
  if (still_fails()) return true;
  message.CopyFrom(*original);
  return false;
}

// By reflection, so that a new field of the format is shrunk too. Later fields come first, because
// operations refer to services.
void shrink_message(pb::Message& message, const StillFails& still_fails) {
  const pb::Reflection& reflection = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const pb::FieldDescriptor* field : std::views::reverse(fields)) {
    if (field->name() == "kind" || field->name() == "name") continue;
    if (!field->is_repeated()) {
      if (remove_field(message, field, still_fails) || field->message_type() == nullptr) continue;
      shrink_message(*reflection.MutableMessage(&message, field), still_fails);
      continue;
    }
    remove_elements(message, field, still_fails);
    for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
      shrink_message(*reflection.MutableRepeatedMessage(&message, field, i), still_fails);
    }
  }
}

}  // namespace

Application shrink(Application application, const std::function<bool(const Application&)>& fails) {
  // Without its callers a service can go, so one pass may not be enough.
  for (std::size_t before = SIZE_MAX; application.ByteSizeLong() < before;) {
    before = application.ByteSizeLong();
    shrink_message(application, [&] { return validate(application) && fails(application); });
  }
  return application;
}

}  // namespace perdure::sim::generator
