#include "sim/framework/fault_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "engine/base/check.h"
#include "sim/framework/scenario.pb.h"

namespace perdure::sim {

namespace {

namespace pb = google::protobuf;

constexpr double ms_max = 3.2e12;  // about a century, so that no sum of two times overflows

const pb::FieldDescriptor& field_of(const pb::Message& message, std::string_view name) {
  const pb::FieldDescriptor* field = message.GetDescriptor()->FindFieldByName(std::string(name));
  CHECK(field != nullptr);  // every field of a fault has its twin in the .proto
  return *field;
}

// What the message has goes into the fault; what it has not stays as by default.
struct Take {
  const pb::Message& message;
  const pb::Reflection& reflection = *message.GetReflection();

  template <class Value, class Get>
  void take(std::string_view name, Value& value, Get get) const {
    const pb::FieldDescriptor& field = field_of(message, name);
    if (reflection.HasField(message, &field)) value = get(field);
  }
  void operator()(std::string_view name, std::string& value) const {
    take(name, value, [&](const auto& f) { return reflection.GetString(message, &f); });
  }
  void operator()(std::string_view name, Duration& value) const {
    take(std::string(name) + "_ms", value,
         [&](const auto& f) { return span_of_ms(reflection.GetDouble(message, &f)); });
  }
  void operator()(std::string_view name, bool& value) const {
    take(name, value, [&](const auto& f) { return reflection.GetBool(message, &f); });
  }
  void operator()(std::string_view name, std::uint32_t& value) const {
    take(name, value, [&](const auto& f) { return reflection.GetUInt32(message, &f); });
  }
  void operator()(std::string_view name, std::uint64_t& value) const {
    take(name, value, [&](const auto& f) { return reflection.GetUInt64(message, &f); });
  }
  void operator()(std::string_view name, std::optional<std::uint64_t>& value) const {
    take(name, value, [&](const auto& f) { return reflection.GetUInt64(message, &f); });
  }
};

struct Put {
  pb::Message& message;
  const pb::Reflection& reflection = *message.GetReflection();

  const pb::FieldDescriptor* field(std::string_view name) const { return &field_of(message, name); }
  void operator()(std::string_view name, const std::string& value) const {
    reflection.SetString(&message, field(name), value);
  }
  void operator()(std::string_view name, Duration value) const {
    reflection.SetDouble(&message, field(std::string(name) + "_ms"), ms_of_span(value));
  }
  void operator()(std::string_view name, bool value) const {
    reflection.SetBool(&message, field(name), value);
  }
  void operator()(std::string_view name, std::uint32_t value) const {
    reflection.SetUInt32(&message, field(name), value);
  }
  void operator()(std::string_view name, std::uint64_t value) const {
    reflection.SetUInt64(&message, field(name), value);
  }
  void operator()(std::string_view name, const std::optional<std::uint64_t>& value) const {
    if (value) reflection.SetUInt64(&message, field(name), *value);
  }
};

struct FindEndless {
  std::string& found;
  void operator()(std::string_view name, const Duration& value) const {
    if (value == faults::for_ever && name != "lasts") found = name;
  }
  template <class Other>
  void operator()(std::string_view /*name*/, const Other& /*value*/) const {}
};

template <class... Each>
std::optional<faults::Fault> fault_named(std::string_view name, std::variant<Each...>*) {
  std::optional<faults::Fault> fault;
  ((name == Each::name ? void(fault.emplace(Each())) : void()), ...);
  return fault;
}

}  // namespace

Duration span_of_ms(double ms) {
  if (ms >= ms_max) return faults::for_ever;
  return Duration(static_cast<Duration::rep>(std::llround(ms * 1e6)));
}

double ms_of_span(Duration span) {
  if (span == faults::for_ever) return std::numeric_limits<double>::infinity();
  return std::chrono::duration<double, std::milli>(span).count();
}

Result<faults::Fault> fault_of(const text::Op& op) {
  const pb::Reflection& reflection = *op.GetReflection();
  const pb::FieldDescriptor* field =
      reflection.GetOneofFieldDescriptor(op, op.GetDescriptor()->oneof_decl(0));
  if (field == nullptr)
    return fail(Code::invalid,
                "a nemesis entry has no fault; add one, such as op { pause { host: \"n1\" "
                "lasts_ms: 500 } }");
  auto fault = fault_named(field->name(), static_cast<faults::Fault*>(nullptr));
  CHECK(fault.has_value());  // every op of the .proto is a fault
  const Take take{reflection.GetMessage(op, field)};
  std::visit([&take](auto& f) { f.fields(f, take); }, *fault);
  std::string endless;
  std::visit([&endless](const auto& f) { f.fields(f, FindEndless{endless}); }, *fault);
  if (!endless.empty()) {
    return fail(Code::invalid,
                fmt::format("{}_ms of {} must be less than a century; only lasts_ms may be inf",
                            endless, field->name()));
  }
  const auto* const refusal = std::get_if<faults::DiskRefusal>(&*fault);
  if (refusal && std::ranges::count(refusal->operations, refusal->operation) == 0) {
    return fail(Code::invalid,
                fmt::format("disk_refusal has the unknown operation '{}'; use one of {}",
                            refusal->operation, fmt::join(refusal->operations, ", ")));
  }
  return *fault;
}

void put_fault(const faults::Fault& fault, text::Op& op) {
  std::visit(
      [&op](const auto& f) {
        const pb::FieldDescriptor& field = field_of(op, f.name);
        f.fields(f, Put{*op.GetReflection()->MutableMessage(&op, &field)});
      },
      fault);
}

}  // namespace perdure::sim
