#include "tests/codec/inputs.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace perdure::wire::test {
namespace {

std::string varint(std::uint64_t value) {
  std::array<std::uint8_t, 10> buffer{};
  return {buffer.data(), pb::io::CodedOutputStream::WriteVarint64ToArray(value, buffer.data())};
}

std::uint64_t largest_value_of(const pb::FieldDescriptor& field) {
  if (field.name() == "u8" || field.enum_type() != nullptr) return UINT8_MAX;
  return field.name() == "u16" ? UINT16_MAX : UINT64_MAX;
}

}  // namespace

// Every bit width is equally likely, and so are the values at which a varint grows.
std::uint64_t Inputs::number() {
  const std::uint64_t all_ones = UINT64_MAX >> below(64);
  switch (below(6)) {
    case 0: return 0;
    case 1: return all_ones;
    case 2: return all_ones + 1;
    default: return random_() & all_ones;
  }
}

std::string Inputs::bytes(std::size_t size) {
  std::string text(size, '\0');
  for (char& c : text) c = static_cast<char>(random_());
  return text;
}

std::string Inputs::content_for(const pb::FieldDescriptor& field) {
  if (holds_id(field)) return bytes(InvocationId::bytes_size);
  if (field.name() != "intervals") return bytes(below(20) == 0 ? 120 + below(16) : below(4));
  std::string bounds;
  std::uint64_t bound = 0;
  for (std::uint64_t count = below(4); count > 0; --count) {
    const std::uint64_t first = bound + (number() >> 4);
    const std::uint64_t last = first + (number() >> 4);
    bounds += varint(first) + varint(last);
    bound = last + 2;
  }
  return bounds;
}

void Inputs::add_value(pb::Message& message, const pb::FieldDescriptor& field, int depth) {
  using R = pb::Reflection;
  const R& reflection = *message.GetReflection();
  const auto put = [&](auto set, auto add, auto value) {
    (reflection.*(field.is_repeated() ? add : set))(&message, &field, std::move(value));
  };
  const std::uint64_t value = number() & largest_value_of(field);
  switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_BOOL: return put(&R::SetBool, &R::AddBool, below(2) == 0);
    case pb::FieldDescriptor::CPPTYPE_UINT32:
      return put(&R::SetUInt32, &R::AddUInt32, static_cast<std::uint32_t>(value));
    case pb::FieldDescriptor::CPPTYPE_UINT64: return put(&R::SetUInt64, &R::AddUInt64, value);
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return put(&R::SetInt64, &R::AddInt64, static_cast<std::int64_t>(value));
    case pb::FieldDescriptor::CPPTYPE_ENUM:
      return put(&R::SetEnumValue, &R::AddEnumValue, static_cast<int>(value));
    case pb::FieldDescriptor::CPPTYPE_STRING:
      return put(&R::SetString, &R::AddString, content_for(field));
    case pb::FieldDescriptor::CPPTYPE_MESSAGE: break;
    default: UNREACHABLE();
  }
  pb::Message& nested = field.is_repeated() ? *reflection.AddMessage(&message, &field)
                                            : *reflection.MutableMessage(&message, &field);
  fill(nested, depth + 1);
  // A struct member that is not a std::optional has no presence: empty means absent.
  if (field.name() == "part" && nested.ByteSizeLong() == 0) reflection.ClearField(&message, &field);
}

void Inputs::fill(pb::Message& message, int depth) {
  const pb::Descriptor& type = *message.GetDescriptor();
  const std::uint64_t one_in = 1 + below(8);  // both full and sparse messages
  for (int i = 0; i < type.field_count(); ++i) {
    const pb::FieldDescriptor& field = *type.field(i);
    if (field.name() != "id" && below(one_in) != 0) continue;
    if (field.name() == "children" && depth >= 2) continue;
    for (std::uint64_t count = field.is_repeated() ? below(4) : 1; count > 0; --count) {
      add_value(message, field, depth);
    }
  }
}

void Inputs::add_unknown(pb::UnknownFieldSet& out) {
  const auto unused = static_cast<int>(below(2) == 0 ? 28 + below(2000) : 3000 + below(1 << 28));
  switch (below(4)) {
    case 0: return out.AddVarint(unused, number());
    case 1: return out.AddFixed32(unused, static_cast<std::uint32_t>(number()));
    case 2: return out.AddFixed64(unused, number());
    default: return out.AddLengthDelimited(unused, bytes(below(6)));
  }
}

void Inputs::add_rewritten(pb::UnknownFieldSet& out, const pb::UnknownField& entry,
                           const pb::FieldDescriptor& field) {
  if (entry.type() == pb::UnknownField::TYPE_VARINT) {
    return out.AddVarint(entry.number(), below(4) == 0 ? number() : entry.varint());
  }
  const std::string& content = entry.length_delimited();
  if (field.message_type() != nullptr) {
    return out.AddLengthDelimited(entry.number(), rewritten(content, *field.message_type()));
  }
  if (!field.is_packed()) {
    return out.AddLengthDelimited(entry.number(), below(4) == 0 ? content_for(field) : content);
  }
  pb::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(content.data()),
                              static_cast<int>(content.size()));
  std::string packed;
  for (std::uint64_t value = 0; in.ReadVarint64(&value);) {
    if (below(8) == 0) value = number();
    if (below(3) == 0) out.AddLengthDelimited(entry.number(), std::exchange(packed, {}));
    if (below(2) == 0) {
      out.AddVarint(entry.number(), value);
    } else {
      packed += varint(value);
    }
  }
  out.AddLengthDelimited(entry.number(), packed);
}

std::string Inputs::rewritten(const std::string& bytes, const pb::Descriptor& type) {
  pb::UnknownFieldSet in;
  CHECK(in.ParseFromString(bytes));
  std::vector<int> order;
  for (int i = 0; i < in.field_count(); ++i) order.insert(order.end(), below(5) == 0 ? 2 : 1, i);
  std::ranges::shuffle(order, random_);
  pb::UnknownFieldSet out;
  for (const int i : order) {
    if (below(5) == 0) add_unknown(out);
    add_rewritten(out, in.field(i), *type.FindFieldByNumber(in.field(i).number()));
  }
  if (below(5) == 0) add_unknown(out);
  std::string result;
  CHECK(out.SerializeToString(&result));
  return result;
}

std::string Inputs::damaged(std::string bytes) {
  for (std::uint64_t count = 1 + below(3); count > 0 && !bytes.empty(); --count) {
    const std::size_t at = below(bytes.size());
    switch (below(5)) {
      case 0: bytes[at] = static_cast<char>(random_()); break;
      case 1: bytes[at] = static_cast<char>(bytes[at] ^ (1 << below(8))); break;
      case 2: bytes.insert(at, 1, static_cast<char>(random_())); break;
      case 3: bytes.insert(at, 1 + below(10), '\x80'); break;  // lengthens a varint
      default: bytes.erase(at, 1);
    }
  }
  return bytes;
}

}  // namespace perdure::wire::test
