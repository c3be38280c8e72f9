// HTTP/2 settings that make the driver and the endpoint cheap. They are the same for every server.
#pragma once

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace bench {

// A caller stops producing frames while this much waits for the socket.
constexpr std::size_t unsent_bytes_max = 1 << 20;
constexpr std::size_t frame_header_bytes = 9;

inline const nghttp2_option* session_options() {
  static const nghttp2_option* const options = [] {
    nghttp2_option* made = nullptr;
    nghttp2_option_new(&made);
    nghttp2_option_set_no_http_messaging(made, 1);
    nghttp2_option_set_no_closed_streams(made, 1);
    return made;
  }();
  return options;
}

// Announces windows that no payload fills, and large frames.
inline void announce_settings(nghttp2_session* session, nghttp2_settings_entry of_role) {
  const std::array settings = {
      of_role, nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 16 << 20},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_FRAME_SIZE, 1 << 20}};
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, 1 << 30);
}

// Without this callback, nghttp2 sends frames of 16 KiB whatever the peer accepts.
inline ssize_t largest_frame(nghttp2_session*, std::uint8_t, std::int32_t, std::int32_t,
                             std::int32_t, std::uint32_t peer_frame_bytes_max, void*) {
  return std::min<ssize_t>(peer_frame_bytes_max, unsent_bytes_max);
}

}  // namespace bench
