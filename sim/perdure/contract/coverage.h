// Which parts of the admin API and of the service protocol exist, and which of them a run has sent.
// The first set comes from the OpenAPI document and the messages' lists of fields, so a new route
// or field is missing from the second until a case sends it.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "engine/wire/service_protocol.h"

namespace perdure::sim::contract {

struct Coverage {
  // Such as "PUT /schedules/{name}", "PUT /schedules/{name} ?next", "Rate.burst", "message End" or
  // "OutputCommand.result 15", which is one field of a oneof.
  std::set<std::string> known, sent;

  void note(const std::string& part, bool is_sent) {
    known.insert(part);
    if (is_sent) sent.insert(part);
  }
  void add_message_types();
  template <wire::Message Message>
  void note_message(wire::MessageType type, const Message& message) {
    note("message " + std::string(wire::name_of(type)), true);
    note_fields(message);
  }

 private:
  static std::string name_in(std::string_view signature);

  template <class Value>
  void note_fields(const Value& value) {
    if constexpr (wire::Message<Value>) {
      const std::string name = name_in(__PRETTY_FUNCTION__);
      Value::fields([&](const auto&... fields) { (note_field(name, value, fields), ...); });
    } else if constexpr (wire::detail::is_optional<Value>::value) {
      if (value) note_fields(*value);
    } else if constexpr (wire::detail::is_vector<Value>::value) {
      for (const auto& item : value) note_fields(item);
    }
  }
  template <class Owner, class Member>
  void note_field(const std::string& message, const Owner& owner,
                  const wire::Field<Owner, Member>& field) {
    note(message + "." + std::string(field.name), !wire::detail::is_zero(owner.*field.member));
    note_fields(owner.*field.member);
  }
  template <class Owner, class Member, std::size_t count>
  void note_field(const std::string& message, const Owner& owner,
                  const wire::OneOf<Owner, Member, count>& field) {
    const Member& value = owner.*field.member;
    for (std::size_t i = 0; i < count; ++i) {
      note(message + "." + std::string(field.name) + " " + std::to_string(field.numbers[i]),
           value.index() == i + 1);
    }
    std::visit([this](const auto& alternative) { note_fields(alternative); }, value);
  }
};

}  // namespace perdure::sim::contract
