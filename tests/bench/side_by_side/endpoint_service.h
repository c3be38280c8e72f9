// tests/bench/side_by_side/endpoint_service.h
//
// The bench endpoint's half that speaks the service protocol: messages by hand, and the
// handlers as state machines over them.  Bytes in, bytes out; endpoint.cpp moves them.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "endpoint_protocol.h"

// ---------------------------------------------------------------- handlers
enum class H {
  None,
  Discover,
  Raw,
  Count,
  Echo,
  Steps,
  Chain,
  Sleep,
  Add,
  Get,
  Fanout,
  Fill,
  Touch,
  Rewrite
};
static uint64_t g_done[16];
static uint64_t g_suspended;

struct Completion {
  uint32_t id;
  bool failure;
  Shared value;
  bool is_void;
};

struct Invocation {
  H h = H::None;
  int version = 6;
  bool started = false, got_input = false, finished = false, in_eof = false;
  uint32_t known = 0, seen = 0;  // journal entries announced / received
  bool partial_state = false;
  bool have_value = false;
  string value;  // eager state "counter"
  Shared input;
  struct Cmd {
    uint16_t type;
    string body;
  };
  std::vector<Cmd> replay;  // commands after the input command
  size_t cmd = 0;           // next command index to execute
  std::unordered_map<uint32_t, Completion> comp;
  size_t entry_bytes = 0;  // Of the state entries that `fill` wrote.
  Shared first_entry;
  std::shared_ptr<string> in;  // The start of a message that is still arriving.
  bench::SendQueue out;
  uint32_t n = 0, step = 0;  // steps handler

  const Completion* find(uint32_t id) const {
    const auto found = comp.find(id);
    return found == comp.end() ? nullptr : &found->second;
  }
  // True when the command is already in the journal (then nothing is sent).
  bool command(uint16_t type, const string& body, const Shared& rest = {}) {
    if (cmd < replay.size()) {
      if (replay[cmd].type != type) {
        fail(570, "journal mismatch");
        return true;
      }
      cmd++;
      return true;
    }
    cmd++;
    frame(out, type, body, rest);
    return false;
  }
  void fail(int code, string_view msg) {
    if (finished) return;
    string b;
    pb::u(b, 1, code);
    pb::s(b, 2, msg);
    frame(out, T_ERROR, b);
    finished = true;
  }
  void output(string_view v) {
    string b;
    value_header(b, 14, v.size());
    finish(b.append(v), {});
  }
  void output(const Shared& v) {
    string b;
    value_header(b, 14, v.bytes.size());
    finish(b, v);
  }
  void finish(const string& b, const Shared& rest) {
    command(T_OUTPUT, b, rest);
    if (finished) return;
    frame(out, T_END, {});
    finished = true;
    g_done[int(h)]++;
  }
  void suspend(uint32_t id) {
    string b;
    if (version >= 7) {
      string f;
      pb::u(f, 1, id);
      pb::u(f, 5, 1);
      pb::s(b, 4, f);
    } else
      pb::u(b, 1, id);
    frame(out, T_SUSPENSION, b);
    ++g_suspended;
    finished = true;
  }
  // Await a completion: returns it, or nullptr when not there yet.
  const Completion* await(uint32_t id) {
    if (auto* c = find(id)) return c;
    if (in_eof) suspend(id);
    return nullptr;
  }
  // Read of state "counter"; 0 pending, 1 done.
  int get_counter(bool& have, string& v) {
    bool lazy = partial_state && !have_value;
    if (cmd < replay.size()) {  // replayed
      if (replay[cmd].type == T_GET_EAGER) {
        pb::Reader r(replay[cmd].body);
        unsigned f;
        uint64_t n;
        string_view s;
        have = false;
        while (r.next(f, n, s))
          if (f == 14) {
            have = true;
            pb::Reader q(s);
            unsigned g;
            v.clear();
            string_view t;
            while (q.next(g, n, t))
              if (g == 1) v.assign(t);
          }
        if (step == 0) {
          cmd++;
          step = 1;
        }
        return 1;
      }
      lazy = true;
    }
    if (!lazy) {
      string b;
      pb::s(b, 1, "counter");
      if (have_value) {
        string val;
        pb::s(val, 1, value);
        pb::s(b, 14, val);
      } else
        pb::s(b, 13, {});
      command(T_GET_EAGER, b);
      have = have_value;
      v = value;
      step = 1;
      return 1;
    }
    if (step == 0) {
      string b;
      pb::s(b, 1, "counter");
      pb::u(b, 11, 1);
      command(T_GET_LAZY, b);
      step = 1;
    }
    auto* c = await(1);
    if (!c) return 0;
    have = !c->is_void;
    v = c->value.bytes;
    return 1;
  }

  long long input_number() const { return atoll(string(input.bytes).c_str()); }

  // The call's result is completion `2 * number`.
  void call_echo(uint32_t number, const Shared& parameter) {
    string b, hd;
    pb::s(b, 1, "Bench");
    pb::s(b, 2, "echo");
    pb::s(hd, 1, "content-type");
    pb::s(hd, 2, "application/json");
    pb::s(b, 4, hd);
    pb::u(b, 10, 2 * number - 1);
    pb::u(b, 11, 2 * number);
    pb::tag(b, 3, 2);
    pb::varint(b, parameter.bytes.size());
    command(T_CALL, b, parameter);
  }
  void set_state(string_view key, const Shared& content) {
    string b;
    pb::s(b, 1, key);
    value_header(b, 3, content.bytes.size());
    command(T_SET_STATE, b, content);
  }

  void fanout() {
    for (const auto calls = uint32_t(input_number()); n < calls && !finished;) {
      ++n;
      call_echo(n, keep(std::to_string(n), nullptr));
    }
    for (; step < n && !finished; ++step) {
      const Completion* c = await(2 * (step + 1));
      if (!c) return;
      if (c->value.bytes != std::to_string(step + 1)) return fail(500, "wrong result of a call");
    }
    if (!finished) output(std::to_string(n));
  }

  // The input is a string that starts with the number of entries to divide it into.
  void fill() {
    const size_t size = input.bytes.size();
    const size_t entries = size < 2 ? 0 : size_t(atoi(string(input.bytes.substr(1, 9)).c_str()));
    for (size_t i = 0; i < entries && !finished; ++i) {
      const size_t from = size * i / entries, to = size * (i + 1) / entries;
      set_state("entry-" + std::to_string(i), {input.bytes.substr(from, to - from), input.owner});
    }
    if (!finished) output(std::to_string(entries));
  }

  // Reads and writes the first entry, with the commands that an SDK sends for that.
  void rewrite_entry() {
    string b;
    pb::s(b, 1, "entry-0");
    value_header(b, 14, first_entry.bytes.size());
    command(T_GET_EAGER, b, first_entry);
    set_state("entry-0", first_entry);
  }

  void advance() {
    if (finished || !started || seen < known || !got_input) return;
    switch (h) {
      case H::Echo: output(input); break;
      case H::Steps: {
        if (n == 0) {
          n = uint32_t(input_number());
          if (n < 1) n = 1;
        }
        while (step / 2 < n) {
          uint32_t id = step / 2 + 1;
          if (!(step & 1)) {
            string b;
            pb::u(b, 11, id);
            pb::s(b, 12, "step");
            command(T_RUN, b);
            if (finished) return;
            if (!find(id)) {
              char v[32];
              int l = snprintf(v, sizeof v, "\"step-%u\"", id);
              string p;
              pb::u(p, 1, id);
              pb::s(p, 14, string_view(v, l));
              frame(out, T_PROPOSE_RUN, p);
            }
            step++;
          }
          // Proposals that never got stored are proposed again on replay, so
          // suspending here is always safe.
          const Completion* c = await(id);
          if (!c) return;
          // Version 7 acknowledges a step without its result.
          if (version < 7 && c->value.bytes != "\"step-" + std::to_string(id) + "\"") {
            return fail(500, "wrong result of a step");
          }
          step++;
        }
        char v[16];
        int l = snprintf(v, sizeof v, "%u", n);
        output(string_view(v, l));
        break;
      }
      case H::Chain: {
        if (step == 0) {
          call_echo(1, input);
          step = 1;
          if (finished) return;
        }
        auto* c = await(2);
        if (!c) return;
        if (c->failure) {
          fail(500, "callee failed");
          return;
        }
        output(c->value);
        break;
      }
      case H::Sleep: {
        if (step == 0) {
          timespec ts;
          clock_gettime(CLOCK_REALTIME, &ts);
          const uint64_t now = uint64_t(ts.tv_sec) * 1000 + ts.tv_nsec / 1000000;
          const auto wanted =
              uint64_t(input_number());  // a duration, or a time if it is that large
          const uint64_t at = wanted > now / 2 ? wanted : now + wanted;
          string b;
          pb::u(b, 1, at);
          pb::u(b, 11, 1);
          command(T_SLEEP, b);
          step = 1;
          if (finished) return;
        }
        if (!await(1)) return;
        output(input);
        break;
      }
      case H::Fanout: fanout(); break;
      case H::Fill: fill(); break;
      case H::Touch:
      case H::Rewrite:
        if (entry_bytes != size_t(input_number())) return fail(500, "wrong size of the state");
        if (h == H::Rewrite && cmd == 0) rewrite_entry();
        [[fallthrough]];
      case H::Add:
      case H::Get: {
        bool have = false;
        string v;
        if (!get_counter(have, v)) return;
        if (finished) return;
        long long cur = have ? atoll(v.c_str()) : 0;
        if (h == H::Add) cur += input.bytes.empty() ? 1 : input_number();
        if (h == H::Touch || h == H::Rewrite) ++cur;
        char nv[32];
        int l = snprintf(nv, sizeof nv, "%lld", cur);
        if (h != H::Get) set_state("counter", {string_view(nv, l), nullptr});
        if (finished) return;
        output(string_view(nv, l));
        break;
      }
      default: fail(404, "no handler");
    }
  }

  // Copies the bytes unless they have an owner.
  static Shared keep(string_view bytes, const bench::SendQueue::Owner& owner) {
    if (owner) return {bytes, owner};
    auto copy = std::make_shared<string>(bytes);
    return {*copy, copy};
  }

  void message(uint16_t type, string_view b, const bench::SendQueue::Owner& owner) {
    unsigned f;
    uint64_t num;
    string_view s;
    if (type == T_START) {
      pb::Reader r(b);
      while (r.next(f, num, s)) {
        if (f == 3)
          known = uint32_t(num);
        else if (f == 5)
          partial_state = num;
        else if (f == 4) {
          pb::Reader q(s);
          string_view k, v, t;
          unsigned g;
          uint64_t m;
          while (q.next(g, m, t)) {
            if (g == 1)
              k = t;
            else if (g == 2)
              v = t;
          }
          if (k.starts_with("entry-")) entry_bytes += v.size();
          if (h == H::Rewrite && k == "entry-0") first_entry = keep(v, owner);
          if (k == "counter") {
            have_value = true;
            value.assign(v);
          }
        }
      }
      started = true;
      return;
    }
    if (type == T_INPUT) {
      seen++;
      got_input = true;
      pb::Reader r(b);
      while (r.next(f, num, s))
        if (f == 14) {
          pb::Reader q(s);
          unsigned g;
          uint64_t m;
          string_view t;
          while (q.next(g, m, t))
            if (g == 1) input = keep(t, owner);
        }
      return;
    }
    if (type == T_CMD_ACK) return;
    if (type == T_RUN_ACK) {
      pb::Reader r(b);
      Completion c{0, false, {}, false};
      while (r.next(f, num, s))
        if (f == 1) c.id = uint32_t(num);
      comp.emplace(c.id, c);
      return;
    }
    if (type & 0x8000) {  // notification
      if (seen < known) seen++;
      pb::Reader r(b);
      Completion c{0, false, {}, false};
      while (r.next(f, num, s)) {
        if (f == 1)
          c.id = uint32_t(num);
        else if (f == 4)
          c.is_void = true;
        else if (f == 5) {
          pb::Reader q(s);
          unsigned g;
          uint64_t m;
          string_view t;
          while (q.next(g, m, t))
            if (g == 1) c.value = keep(t, owner);
        } else if (f == 6)
          c.failure = true;
      }
      comp.emplace(c.id, c);
      return;
    }
    if (type >= 0x0400 && type < 0x0800) {
      seen++;
      replay.push_back({type, string(b)});
    }
  }

  // The size of the message that `bytes` starts with, or of its header while that is incomplete.
  static size_t message_size(string_view bytes) {
    if (bytes.size() < 8) return 8;
    const uint8_t* q = (const uint8_t*)bytes.data();
    return 8 + size_t(uint32_t(q[4]) << 24 | uint32_t(q[5]) << 16 | uint32_t(q[6]) << 8 | q[7]);
  }
  void whole_message(string_view bytes, const bench::SendQueue::Owner& owner) {
    message(uint16_t(uint8_t(bytes[0]) << 8 | uint8_t(bytes[1])), bytes.substr(8), owner);
  }

  void feed(const uint8_t* d, size_t len) {
    string_view bytes((const char*)d, len);
    while (!bytes.empty()) {
      if (const size_t size = message_size(bytes); !in && size <= bytes.size()) {
        whole_message(bytes.substr(0, size), nullptr);
        bytes.remove_prefix(size);
        continue;
      }
      if (!in) in = std::make_shared<string>();
      const size_t size = message_size(in->empty() ? bytes : *in);
      const string_view part = bytes.substr(0, size - in->size());
      in->reserve(size);
      in->append(part);
      bytes.remove_prefix(part.size());
      if (in->size() < message_size(*in)) continue;
      whole_message(*in, in);
      in.reset();
    }
    advance();
  }
};
