// faults/catalogue.h
//
// Every kind of fault there is, with what it means to a user and how often it comes.
// The swarm draws from here and a scenario forbids by these names.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string_view>

#include "faults/kind.h"

namespace perdure::faults {

struct Entry {
  Kind kind;
  std::string_view name;   // in scenarios and reports
  std::string_view story;  // one sentence
  bool timed;              // a misfortune; else weather
  double per_minute;       // misfortunes of this kind, rough profile, one host or link
  bool loses_data;         // for good: only within a budget
  // A swarm has it only if its rules name it, so that a new kind fails no existing simulation.
  bool is_opt_in = false;
  // It loses a copy only if the system agrees to that, so it is free while no other copy is lost.
  bool risks_data = false;
  // Only the system under test knows how to inject it (sim/framework/nemesis.h).
  bool needs_injector = false;
};

std::span<const Entry> catalogue();  // in the order of Kind
const Entry& entry(Kind kind);
const Entry* find(std::string_view name);
std::set<Kind> all_kinds();

}  // namespace perdure::faults
