// engine/rocks/direct_env.h
//
// An Env for writing one large SST file that is unlikely to be read soon.
//
// It bypasses the page cache where the file system allows that, which takes a tenth of the kernel's
// time. It also computes the file's digest, so that a snapshot need not read the file back.
#pragma once

#include <memory>

#include "engine/io/tables.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace perdure::rocks {

// `digest` is complete once the file is synced, after which it takes no more bytes. Both arguments
// outlive the result.
std::unique_ptr<rocksdb::Env> direct_env(rocksdb::Env* env, io::FileDigest& digest);

}  // namespace perdure::rocks
