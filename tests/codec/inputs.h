// Random messages, other valid encodings of them, and damaged encodings.
#pragma once

#include <google/protobuf/unknown_field_set.h>

#include <random>
#include <string>

#include "tests/codec/oracle.h"

namespace perdure::wire::test {

class Inputs {
 public:
  explicit Inputs(std::uint64_t seed) : random_(seed) {}

  // Sets random fields, to values that fit the C++ types of Sample.
  void fill(pb::Message& message, int depth = 0);

  // Rewrites a valid encoding as another encoder might, at every level: fields are shuffled and
  // repeated, packed fields are unpacked or split, numbers change, and unknown fields are added.
  std::string rewritten(const std::string& bytes, const pb::Descriptor& type);

  // Replaces, inserts or deletes a few bytes.
  std::string damaged(std::string bytes);

 private:
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
  std::uint64_t number();
  std::string bytes(std::size_t size);
  std::string content_for(const pb::FieldDescriptor& field);
  void add_value(pb::Message& message, const pb::FieldDescriptor& field, int depth);
  void add_rewritten(pb::UnknownFieldSet& out, const pb::UnknownField& entry,
                     const pb::FieldDescriptor& field);
  void add_unknown(pb::UnknownFieldSet& out);

  std::mt19937_64 random_;
};

}  // namespace perdure::wire::test
