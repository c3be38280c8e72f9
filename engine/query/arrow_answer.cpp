// The stream's messages are flatbuffers of Schema.fbs and Message.fbs of the Arrow format.  Those
// that are needed are few, so they are written field by field, without generated code.
#include <flatbuffers/flatbuffers.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "engine/query/answer.h"
#include "engine/query/sql/calendar.h"
#include "engine/query/sql/casts.h"
#include "engine/wire/json.h"

namespace perdure::query {
namespace {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;
using sql::DataType;
using sql::Datum;
using sql::Kind;

// Names of Schema.fbs and Message.fbs.
enum class Header : std::uint8_t { schema = 1, record_batch = 3 };
enum class Arrow : std::uint8_t {
  null = 1,
  integer = 2,
  floating_point = 3,
  boolean = 6,
  decimal = 7,
  date = 8,
  timestamp = 10,
  interval = 11,
  list = 12,
  duration = 18,
  large_binary = 19,
  large_utf8 = 20,
};
constexpr std::int16_t version_5 = 4, single_precision = 1, double_precision = 2;
constexpr std::int16_t day_unit = 0, month_day_nano_unit = 2;

struct FieldNode {
  std::int64_t length, null_count;
};
struct BufferPlace {
  std::int64_t offset, length;
};

// The i-th field of a table.
constexpr flatbuffers::voffset_t field(int i) {
  return static_cast<flatbuffers::voffset_t>(4 + 2 * i);
}

template <class Fill>
Offset<void> table(FlatBufferBuilder& builder, Fill fill) {
  const auto start = builder.StartTable();
  fill();
  return builder.EndTable(start);
}

// --- columns ---

Arrow arrow_of(const DataType& type) {
  switch (type.kind) {
    case Kind::null: return Arrow::null;
    case Kind::boolean: return Arrow::boolean;
    case Kind::integer: return Arrow::integer;
    case Kind::decimal: return Arrow::decimal;
    case Kind::real: return Arrow::floating_point;
    case Kind::bytes: return Arrow::large_binary;
    case Kind::date: return Arrow::date;
    case Kind::timestamp: return Arrow::timestamp;
    case Kind::duration: return Arrow::duration;
    case Kind::interval: return Arrow::interval;
    case Kind::list: return Arrow::list;
    default: return Arrow::large_utf8;
  }
}

// A column of the type `any` gets the first of Int64, Float64, text and bytes that holds all of
// its values.
DataType column_type(const Answer& answer, std::size_t column) {
  const DataType type = type_of(answer.columns[column]);
  if (!type.is(Kind::any)) return type;
  constexpr std::array by_alternative = {sql::text_type, sql::int64_type, sql::float64_type,
                                         sql::text_type, sql::bytes_type};
  std::size_t widest = 0;
  for (const auto& row : answer.rows) widest = std::max(widest, row[column].index());
  return by_alternative[widest];
}

class Body {
 public:
  void add(std::string_view buffer) {
    places_.push_back({.offset = static_cast<std::int64_t>(bytes_.size()),
                       .length = static_cast<std::int64_t>(buffer.size())});
    bytes_ += buffer;
    bytes_.resize((bytes_.size() + 7) / 8 * 8, '\0');
  }
  const std::string& bytes() const { return bytes_; }
  const std::vector<BufferPlace>& places() const { return places_; }

 private:
  std::string bytes_;
  std::vector<BufferPlace> places_;
};

void append_bit(std::string& bits, std::int64_t index, bool is_set) {
  if (index % 8 == 0) bits += '\0';
  if (is_set) bits.back() = static_cast<char>(bits.back() | (1 << (index % 8)));
}

template <class T>
void append_raw(std::string& out, T value) {
  char bytes[sizeof value];
  std::memcpy(bytes, &value, sizeof value);
  out.append(bytes, sizeof value);
}

// The buffers of one column: validity, then offsets if its values vary in size, then the values.
class ColumnWriter {
 public:
  explicit ColumnWriter(const DataType& type) : type_(type), arrow_(arrow_of(type)) {
    if (arrow_ == Arrow::list) elements_.emplace_back(sql::element_of(type));
    append_offset();
  }

  void add(const Datum& value) {
    append_bit(valid_, node_.length, !value.is_null);
    append_value(value);
    append_offset();
    ++node_.length;
    if (value.is_null) ++node_.null_count;
  }

  void finish(Body& body, std::vector<FieldNode>& nodes) const {
    nodes.push_back(node_);
    if (arrow_ == Arrow::null) return;
    body.add(valid_);
    if (!offsets_.empty()) body.add(offsets_);
    if (arrow_ == Arrow::list) return elements_[0].finish(body, nodes);
    body.add(values_);
  }

 private:
  void append_offset() {
    if (arrow_ == Arrow::list)
      append_raw(offsets_, static_cast<std::int32_t>(elements_[0].node_.length));
    if (arrow_ >= Arrow::large_binary)
      append_raw(offsets_, static_cast<std::int64_t>(values_.size()));
  }
  // Arrow is little-endian, so the first bytes of a wider number are the narrower one.
  void append_integer(sql::Wide number, int bits) {
    append_raw(values_, number);
    values_.resize(values_.size() - sizeof number + static_cast<std::size_t>(bits / 8));
  }
  void append_value(const Datum& value) {
    switch (arrow_) {
      case Arrow::null: return;
      case Arrow::boolean: return append_bit(values_, node_.length, value.integer != 0);
      case Arrow::integer: return append_integer(value.integer, type_.bits);
      case Arrow::decimal: return append_integer(value.integer, 128);
      case Arrow::date: return append_integer(value.integer, 32);
      case Arrow::timestamp:
      case Arrow::duration: return append_integer(value.integer, 64);
      case Arrow::interval: return append_raw(values_, value.interval);
      case Arrow::floating_point:
        if (type_.bits == 32) return append_raw(values_, static_cast<float>(value.real));
        return append_raw(values_, value.real);
      case Arrow::list:
        for (sql::ListReader list(value, elements_[0].type_); const auto element = list.next();) {
          elements_[0].add(*element);
        }
        return;
      case Arrow::large_binary: values_ += value.text; return;
      case Arrow::large_utf8: values_ += wire::utf8_text(value.text); return;
    }
  }

  DataType type_;
  Arrow arrow_;
  FieldNode node_{};
  std::string valid_, offsets_, values_;
  std::vector<ColumnWriter> elements_;  // one, for a list
};

void add_column(Body& body, std::vector<FieldNode>& nodes, const Answer& answer, std::size_t column,
                const DataType& type) {
  const Answer::Heading& heading = answer.columns[column];
  const bool is_mixed = type_of(heading).is(Kind::any);
  ColumnWriter writer(type);
  for (const auto& row : answer.rows) {
    Datum value = datum_of(heading, row[column]);
    if (is_mixed && value.held != Kind::bytes) {
      value = sql::cast_value(value, sql::any_type, type.is(Kind::bytes) ? sql::text_type : type);
    }
    writer.add(value);
  }
  writer.finish(body, nodes);
}

// --- messages ---

Offset<void> type_table(FlatBufferBuilder& builder, const DataType& type) {
  Offset<flatbuffers::String> zone;
  if (type.is(Kind::timestamp) && type.zone)
    zone = builder.CreateString(sql::zone_text(*type.zone));
  const auto add_short = [&](int value) {
    builder.AddElement<std::int16_t>(field(0), static_cast<std::int16_t>(value), -1);
  };
  return table(builder, [&] {
    switch (type.kind) {
      case Kind::integer:
        builder.AddElement<std::int32_t>(field(0), type.bits, 0);
        return builder.AddElement<std::uint8_t>(field(1), !type.is_unsigned, 0);
      case Kind::decimal:
        builder.AddElement<std::int32_t>(field(0), type.precision, 0);
        return builder.AddElement<std::int32_t>(field(1), type.scale, 0);
      case Kind::real: return add_short(type.bits == 32 ? single_precision : double_precision);
      case Kind::date: return add_short(day_unit);
      case Kind::interval: return add_short(month_day_nano_unit);
      case Kind::timestamp:
      case Kind::duration:
        builder.AddOffset(field(1), zone);
        return add_short(type.scale / 3);  // seconds, milliseconds, microseconds, nanoseconds
      default: return;
    }
  });
}

Offset<void> field_table(FlatBufferBuilder& builder, const std::string& name,
                         const DataType& type) {
  std::vector<Offset<void>> elements;
  if (type.is(Kind::list)) elements.push_back(field_table(builder, "item", sql::element_of(type)));
  const auto children = builder.CreateVector(elements.data(), elements.size());
  const auto name_string = builder.CreateString(name);
  const auto details = type_table(builder, type);
  return table(builder, [&] {
    builder.AddOffset(field(0), name_string);
    builder.AddElement<std::uint8_t>(field(1), 1, 0);  // may be null
    builder.AddElement<std::uint8_t>(field(2), static_cast<std::uint8_t>(arrow_of(type)), 0);
    builder.AddOffset(field(3), details);
    builder.AddOffset(field(5), children);
  });
}

Offset<void> schema(FlatBufferBuilder& builder, const Answer& answer,
                    const std::vector<DataType>& types) {
  std::vector<Offset<void>> fields;
  for (std::size_t i = 0; i < types.size(); ++i) {
    fields.push_back(field_table(builder, answer.columns[i].name, types[i]));
  }
  const auto all = builder.CreateVector(fields.data(), fields.size());
  return table(builder, [&] { builder.AddOffset(field(1), all); });
}

// Structs of two numbers each, which flatbuffers stores inline.
template <class Pair>
flatbuffers::uoffset_t pairs(FlatBufferBuilder& builder, const std::vector<Pair>& all) {
  return builder.CreateVectorOfStructs(all.data(), all.size()).o;
}

Offset<void> record_batch(FlatBufferBuilder& builder, std::size_t rows, const Body& body,
                          const std::vector<FieldNode>& nodes) {
  const auto node_vector = pairs(builder, nodes), buffer_vector = pairs(builder, body.places());
  return table(builder, [&] {
    builder.AddElement<std::int64_t>(field(0), static_cast<std::int64_t>(rows), 0);
    builder.AddOffset(field(1), Offset<void>(node_vector));
    builder.AddOffset(field(2), Offset<void>(buffer_vector));
  });
}

void append_message(std::string& out, FlatBufferBuilder& builder, Header kind, Offset<void> header,
                    std::string_view body) {
  const auto message = table(builder, [&] {
    builder.AddElement<std::int64_t>(field(3), static_cast<std::int64_t>(body.size()), 0);
    builder.AddOffset(field(2), header);
    builder.AddElement<std::int16_t>(field(0), version_5, 0);
    builder.AddElement<std::uint8_t>(field(1), static_cast<std::uint8_t>(kind), 0);
  });
  builder.Finish(message);
  const std::size_t length = (builder.GetSize() + 7) / 8 * 8;  // the 8 bytes before it are even
  append_raw(out, std::int32_t{-1});
  append_raw(out, static_cast<std::int32_t>(length));
  const std::size_t begin = out.size();
  out.append(reinterpret_cast<const char*>(builder.GetBufferPointer()), builder.GetSize());
  out.resize(begin + length, '\0');
  out += body;
}

}  // namespace

std::string as_arrow(const Answer& answer) {
  std::vector<DataType> types;
  std::vector<FieldNode> nodes;
  Body body;
  for (std::size_t i = 0; i < answer.columns.size(); ++i) {
    types.push_back(column_type(answer, i));
    add_column(body, nodes, answer, i, types.back());
  }
  std::string out;
  FlatBufferBuilder of_schema, of_batch;
  append_message(out, of_schema, Header::schema, schema(of_schema, answer, types), "");
  append_message(out, of_batch, Header::record_batch,
                 record_batch(of_batch, answer.rows.size(), body, nodes), body.bytes());
  append_raw(out, std::int32_t{-1});
  append_raw(out, std::int32_t{0});
  return out;
}

}  // namespace perdure::query
