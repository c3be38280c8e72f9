// What libprotobuf makes of a byte string, and where our codec is known to differ from it.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tests/codec/sample.h"

namespace perdure::wire::test {

namespace pb = google::protobuf;

// The inputs on which the two may disagree. On every other input they must agree.
enum class Difference : std::uint8_t {
  none,

  // Our codec rejects these.
  wrong_wire_type,  // libprotobuf keeps the field as unknown; we would silently read a zero
  group,            // a proto2 feature, which neither we nor the service protocol use
  too_deep,         // beyond wire::depth_max, as fiber stacks are small; libprotobuf allows 100
  invalid_content,  // an id or an interval set that is malformed; libprotobuf sees only bytes

  // Our codec does not check for these. No encoder writes them, and reading them is safe.
  field_zero,       // skipped as an unknown field; libprotobuf rejects it
  overlong_prefix,  // a tag or length of over 5 bytes or 32 bits; libprotobuf rejects or cuts it
};

inline bool must_be_rejected(Difference difference) {
  return difference != Difference::none && difference < Difference::field_zero;
}

class Oracle {
 public:
  Oracle();

  const pb::Descriptor& type() const { return *type_; }
  std::unique_ptr<pb::Message> empty_message();

  // Parses with libprotobuf; nothing if it rejects the bytes.
  std::optional<Sample> parse(const std::string& bytes);

  // The first known difference that a parser meets in `bytes`.
  Difference difference_in(std::string_view bytes) const;

 private:
  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  const pb::Descriptor* type_ = nullptr;
};

// Copies a message field by field through reflection, without our codec. Protobuf has no integers
// or enums narrower than 32 bits; like our codec, this keeps the low bits of a value that is wider.
Sample to_sample(const pb::Message& message);

bool holds_id(const pb::FieldDescriptor& field);

}  // namespace perdure::wire::test
