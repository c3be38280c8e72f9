#include "tests/codec/oracle.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format.h>

#include <fstream>
#include <utility>

namespace perdure::wire::test {
namespace {

using Wire = pb::internal::WireFormatLite;

pb::io::CodedInputStream stream_of(std::string_view bytes) {
  return pb::io::CodedInputStream(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                  static_cast<int>(bytes.size()));
}

std::optional<IntervalSet> intervals_in(std::string_view bytes) {
  pb::io::CodedInputStream in = stream_of(bytes);
  std::vector<IntervalSet::Interval> intervals;
  while (std::cmp_less(in.CurrentPosition(), bytes.size())) {
    IntervalSet::Interval next{};
    if (!in.ReadVarint64(&next.first) || !in.ReadVarint64(&next.last)) return std::nullopt;
    if (next.last < next.first) return std::nullopt;
    if (!intervals.empty() && next.first <= intervals.back().last) return std::nullopt;
    intervals.push_back(next);
  }
  return IntervalSet::from(std::move(intervals));
}

// One value of a message: a singular field, or an element of a repeated one.
struct Slot {
  const pb::Message* message;
  const pb::FieldDescriptor* field;
  int index = 0;

  const pb::Reflection& reflection() const { return *message->GetReflection(); }

  template <class Get, class GetRepeated>
  decltype(auto) get(Get singular, GetRepeated repeated) const {
    return field->is_repeated() ? (reflection().*repeated)(*message, field, index)
                                : (reflection().*singular)(*message, field);
  }

  std::string bytes() const {
    return get(&pb::Reflection::GetString, &pb::Reflection::GetRepeatedString);
  }

  std::uint64_t number() const {
    using R = pb::Reflection;
    switch (field->cpp_type()) {
      case pb::FieldDescriptor::CPPTYPE_BOOL: return get(&R::GetBool, &R::GetRepeatedBool) ? 1 : 0;
      case pb::FieldDescriptor::CPPTYPE_UINT32: return get(&R::GetUInt32, &R::GetRepeatedUInt32);
      case pb::FieldDescriptor::CPPTYPE_UINT64: return get(&R::GetUInt64, &R::GetRepeatedUInt64);
      case pb::FieldDescriptor::CPPTYPE_INT64:
        return static_cast<std::uint64_t>(get(&R::GetInt64, &R::GetRepeatedInt64));
      case pb::FieldDescriptor::CPPTYPE_ENUM:
        return static_cast<std::uint64_t>(get(&R::GetEnumValue, &R::GetRepeatedEnumValue));
      default: UNREACHABLE();
    }
  }

  const pb::Message& nested() const {
    return field->is_repeated() ? reflection().GetRepeatedMessage(*message, field, index)
                                : reflection().GetMessage(*message, field);
  }
};

template <Message T>
T struct_of(const pb::Message& message);

template <class T>
T value_of(Slot slot) {
  if constexpr (detail::is_optional<T>::value) {
    if (!slot.reflection().HasField(*slot.message, slot.field)) return std::nullopt;
    return value_of<typename T::value_type>(slot);
  } else if constexpr (detail::is_vector<T>::value) {
    T values;
    for (; slot.index < slot.reflection().FieldSize(*slot.message, slot.field); ++slot.index) {
      values.push_back(value_of<typename T::value_type>(slot));
    }
    return values;
  } else if constexpr (Message<T>) {
    return struct_of<T>(slot.nested());
  } else if constexpr (std::is_same_v<T, std::string>) {
    return slot.bytes();
  } else if constexpr (std::is_same_v<T, InvocationId>) {
    return InvocationId::from_bytes(slot.bytes()).value_or(InvocationId());
  } else if constexpr (std::is_same_v<T, IntervalSet>) {
    return intervals_in(slot.bytes()).value_or(IntervalSet());
  } else if constexpr (std::is_same_v<T, WallTime>) {
    return WallTime(value_of<std::chrono::milliseconds>(slot));
  } else {
    return static_cast<T>(slot.number());
  }
}

template <class Owner, class Member>
void copy_field(const pb::Message& from, Owner& to, const Field<Owner, Member>& ours) {
  const auto* theirs = from.GetDescriptor()->FindFieldByName(std::string(ours.name));
  CHECK(theirs != nullptr);
  to.*ours.member = value_of<Member>({&from, theirs});
}

template <class Owner, std::size_t n, class... Choices>
void copy_field(const pb::Message& from, Owner& to,
                const OneOf<Owner, std::variant<std::monostate, Choices...>, n>& ours) {
  const auto* oneof = from.GetDescriptor()->FindOneofByName(std::string(ours.name));
  CHECK(oneof != nullptr);
  const auto* chosen = from.GetReflection()->GetOneofFieldDescriptor(from, oneof);
  if (chosen == nullptr) return;
  int index = 0;
  const auto copy_if_chosen = [&]<class Choice>(std::type_identity<Choice>) {
    if (index++ == chosen->index_in_oneof()) to.*ours.member = value_of<Choice>({&from, chosen});
  };
  (copy_if_chosen(std::type_identity<Choices>()), ...);
}

template <Message T>
T struct_of(const pb::Message& message) {
  T value;
  T::fields([&](const auto&... fields) { (copy_field(message, value, fields), ...); });
  return value;
}

// Walks the fields of a message in order. A result of nothing means that the bytes are
// malformed before any known difference, so both parsers must reject them.
std::optional<Difference> find_difference(std::string_view bytes, const pb::Descriptor& type,
                                          int depth);

std::optional<Difference> find_in_content(std::string_view content,
                                          const pb::FieldDescriptor& field, int depth) {
  if (field.message_type() != nullptr) {
    if (depth == depth_max) return Difference::too_deep;
    return find_difference(content, *field.message_type(), depth + 1);
  }
  const bool invalid = (holds_id(field) && content.size() != InvocationId::bytes_size) ||
                       (field.name() == "intervals" && !intervals_in(content));
  return invalid ? Difference::invalid_content : Difference::none;
}

bool wire_type_fits(const pb::FieldDescriptor& field, Wire::WireType wire_type) {
  if (field.is_packable() && wire_type == Wire::WIRETYPE_LENGTH_DELIMITED) return true;
  return wire_type == pb::internal::WireFormat::WireTypeForFieldType(field.type());
}

// Reads a tag or a length.
std::optional<Difference> read_prefix(pb::io::CodedInputStream& in, std::uint32_t& prefix) {
  const int start = in.CurrentPosition();
  std::uint64_t value = 0;
  if (!in.ReadVarint64(&value)) return std::nullopt;
  prefix = static_cast<std::uint32_t>(value);
  const bool overlong = in.CurrentPosition() - start > 5 || value != prefix;
  return overlong ? Difference::overlong_prefix : Difference::none;
}

std::optional<Difference> find_in_field(pb::io::CodedInputStream& in, const pb::Descriptor& type,
                                        int depth) {
  std::uint32_t tag = 0;
  if (const auto found = read_prefix(in, tag); found != Difference::none) return found;
  const int number = Wire::GetTagFieldNumber(tag);
  const Wire::WireType wire_type = Wire::GetTagWireType(tag);
  if (number == 0) return Difference::field_zero;
  if (wire_type == Wire::WIRETYPE_START_GROUP) return Difference::group;
  const pb::FieldDescriptor* field = type.FindFieldByNumber(number);
  if (field != nullptr && !wire_type_fits(*field, wire_type)) return Difference::wrong_wire_type;
  if (wire_type != Wire::WIRETYPE_LENGTH_DELIMITED) {
    return Wire::SkipField(&in, tag) ? std::optional(Difference::none) : std::nullopt;
  }
  std::uint32_t length = 0;
  if (const auto found = read_prefix(in, length); found != Difference::none) return found;
  std::string content;
  if (!in.ReadString(&content, static_cast<int>(length))) return std::nullopt;
  return field == nullptr ? Difference::none : find_in_content(content, *field, depth);
}

std::optional<Difference> find_difference(std::string_view bytes, const pb::Descriptor& type,
                                          int depth) {
  pb::io::CodedInputStream in = stream_of(bytes);
  while (std::cmp_less(in.CurrentPosition(), bytes.size())) {
    if (const auto found = find_in_field(in, type, depth); found != Difference::none) return found;
  }
  return Difference::none;
}

}  // namespace

Oracle::Oracle() {
  std::ifstream in(SAMPLE_DESCRIPTORS, std::ios::binary);
  pb::FileDescriptorSet files;
  CHECK(files.ParseFromIstream(&in) && files.file_size() == 1);
  CHECK(pool_.BuildFile(files.file(0)) != nullptr);
  type_ = pool_.FindMessageTypeByName("Sample");
}

std::unique_ptr<pb::Message> Oracle::empty_message() {
  return std::unique_ptr<pb::Message>(factory_.GetPrototype(type_)->New());
}

std::optional<Sample> Oracle::parse(const std::string& bytes) {
  const auto message = empty_message();
  if (!message->ParseFromString(bytes)) return std::nullopt;
  return to_sample(*message);
}

Difference Oracle::difference_in(std::string_view bytes) const {
  return find_difference(bytes, *type_, 0).value_or(Difference::none);
}

Sample to_sample(const pb::Message& message) { return struct_of<Sample>(message); }

bool holds_id(const pb::FieldDescriptor& field) {
  return field.name() == "id" || field.name() == "optional_id" || field.name() == "ids";
}

}  // namespace perdure::wire::test
