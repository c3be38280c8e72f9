// The bytes that wait to be written to a socket, shared by the driver and the endpoint.
//
// Small pieces are copied into one buffer. Large pieces are queued by reference and handed to the
// kernel with sendmsg(), so that a payload is not copied in user space.
#pragma once

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace bench {

class SendQueue {
 public:
  // Keeps referenced bytes alive. It is null for bytes that outlive the queue.
  using Owner = std::shared_ptr<const void>;
  enum class Written { all, blocked, failed };

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void copy(std::string_view bytes) {
    if (bytes.empty()) return;
    if (pieces_.empty() || pieces_.back().outside != nullptr) {
      pieces_.push_back({.offset = copied_.size()});
    }
    pieces_.back().size += bytes.size();
    copied_.append(bytes);
    size_ += bytes.size();
  }

  void refer(std::string_view bytes, const Owner& owner = nullptr) {
    if (bytes.size() < referenced_bytes_min) return copy(bytes);
    pieces_.push_back({.outside = bytes.data(), .size = bytes.size(), .owner = owner});
    size_ += bytes.size();
  }

  // Moves the first `bytes` bytes, at most size(), to the end of `other`.
  void move_to(SendQueue& other, std::size_t bytes) {
    while (bytes > 0) {
      const Piece& piece = pieces_[first_];
      const std::string_view part = view(piece).substr(0, bytes);
      if (piece.outside != nullptr) {
        other.refer(part, piece.owner);
      } else {
        other.copy(part);
      }
      bytes -= part.size();
      drop(part.size());
    }
  }

  Written write_to(int socket) {
    while (!empty()) {
      std::array<iovec, 256> parts;
      const std::size_t count = std::min(parts.size(), pieces_.size() - first_);
      for (std::size_t i = 0; i < count; ++i) {
        const std::string_view part = view(pieces_[first_ + i]);
        parts[i] = {const_cast<char*>(part.data()), part.size()};
      }
      msghdr message{};
      message.msg_iov = parts.data();
      message.msg_iovlen = count;
      const ssize_t sent = count == 1
                               ? send(socket, parts[0].iov_base, parts[0].iov_len, MSG_NOSIGNAL)
                               : sendmsg(socket, &message, MSG_NOSIGNAL);
      if (sent < 0) return errno == EAGAIN ? Written::blocked : Written::failed;
      drop(static_cast<std::size_t>(sent));
    }
    return Written::all;
  }

  void clear() {
    pieces_.clear();
    copied_.clear();
    first_ = size_ = 0;
  }

 private:
  static constexpr std::size_t referenced_bytes_min = 1024;

  struct Piece {
    const char* outside = nullptr;  // Null if the bytes are in `copied_`.
    std::size_t offset = 0, size = 0;
    Owner owner = nullptr;
  };

  std::string_view view(const Piece& piece) const {
    return {(piece.outside != nullptr ? piece.outside : copied_.data()) + piece.offset, piece.size};
  }

  void drop(std::size_t bytes) {
    size_ -= bytes;
    if (size_ == 0) return clear();
    while (bytes >= pieces_[first_].size) {
      bytes -= pieces_[first_].size;
      pieces_[first_++].owner.reset();
    }
    pieces_[first_].offset += bytes;
    pieces_[first_].size -= bytes;
  }

  std::vector<Piece> pieces_;
  std::string copied_;
  std::size_t first_ = 0;  // The pieces before it have been written.
  std::size_t size_ = 0;
};

}  // namespace bench
