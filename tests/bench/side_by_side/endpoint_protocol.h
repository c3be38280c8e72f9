// The messages of the service protocol, as far as the bench endpoint needs them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "send_queue.h"

using std::string;
using std::string_view;

// ---------------------------------------------------------------- protobuf
namespace pb {
inline void varint(string& o, uint64_t v) {
  while (v >= 0x80) {
    o.push_back(char(v | 0x80));
    v >>= 7;
  }
  o.push_back(char(v));
}
inline void tag(string& o, unsigned f, unsigned wt) { varint(o, (uint64_t(f) << 3) | wt); }
inline void u(string& o, unsigned f, uint64_t v) {
  tag(o, f, 0);
  varint(o, v);
}
inline void s(string& o, unsigned f, string_view v) {
  tag(o, f, 2);
  varint(o, v.size());
  o.append(v);
}

struct Reader {
  const uint8_t* p;
  const uint8_t* e;
  bool bad = false;
  explicit Reader(string_view v) : p((const uint8_t*)v.data()), e(p + v.size()) {}
  uint64_t vi() {
    uint64_t r = 0;
    int sh = 0;
    while (p < e && sh < 64) {
      uint8_t b = *p++;
      r |= uint64_t(b & 0x7f) << sh;
      if (!(b & 0x80)) return r;
      sh += 7;
    }
    bad = true;
    return 0;
  }
  // Returns false at the end. wt 0 -> num; wt 2 -> bytes.
  bool next(unsigned& f, uint64_t& num, string_view& bytes) {
    if (p >= e || bad) return false;
    uint64_t t = vi();
    f = unsigned(t >> 3);
    num = 0;
    bytes = {};
    switch (t & 7) {
      case 0: num = vi(); break;
      case 1:
        if (e - p < 8)
          bad = true;
        else
          p += 8;
        break;
      case 5:
        if (e - p < 4)
          bad = true;
        else
          p += 4;
        break;
      case 2: {
        uint64_t n = vi();
        if (n > uint64_t(e - p)) {
          bad = true;
          break;
        }
        bytes = string_view((const char*)p, n);
        p += n;
        break;
      }
      default: bad = true;
    }
    return !bad;
  }
};
}  // namespace pb

enum : uint16_t {
  T_START = 0x0000,
  T_SUSPENSION = 0x0001,
  T_ERROR = 0x0002,
  T_END = 0x0003,
  T_CMD_ACK = 0x0004,
  T_PROPOSE_RUN = 0x0005,
  T_RUN_ACK = 0x0007,
  T_INPUT = 0x0400,
  T_OUTPUT = 0x0401,
  T_GET_LAZY = 0x0402,
  T_SET_STATE = 0x0403,
  T_GET_EAGER = 0x0407,
  T_SLEEP = 0x040C,
  T_CALL = 0x040D,
  T_RUN = 0x0411,
};

// Bytes of a received message. `owner` keeps them alive.
struct Shared {
  string_view bytes;
  bench::SendQueue::Owner owner;
};

// The message is `body` followed by `rest`, which is not copied if it is large.
static void frame(bench::SendQueue& out, uint16_t type, string_view body, const Shared& rest = {}) {
  uint32_t n = uint32_t(body.size() + rest.bytes.size());
  char h[8] = {char(type >> 8), char(type),   0,      0, char(n >> 24),
               char(n >> 16),   char(n >> 8), char(n)};
  out.copy({h, 8});
  out.copy(body);
  out.refer(rest.bytes, rest.owner);
}

// Appends all but the content of a Value message in field `field`.
static void value_header(string& out, unsigned field, size_t content_bytes) {
  string content;
  pb::tag(content, 1, 2);
  pb::varint(content, content_bytes);
  pb::tag(out, field, 2);
  pb::varint(out, content.size() + content_bytes);
  out += content;
}
