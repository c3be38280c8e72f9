#pragma once

namespace perdure::net {

// Frees the small blocks that the calling thread has cached. Each can keep a whole page resident.
// net/allocator defines the function, so it is null in every program but the server.
[[gnu::weak]] void flush_block_cache();

}  // namespace perdure::net
