// Adapts a file system to three weaknesses of RocksDB 7.8.
//
// - CreateColumnFamily opens the database's directory after it has recorded the new family. If that
//   fails, the family exists without a handle and can be neither used nor created again. So the
//   directory is opened once, with the database, which also saves a descriptor for each family.
// - RocksDB copies a file that it cannot link only if the error is NotSupported, but FAT, SMB and
//   many FUSE file systems report EPERM or ENOSYS. Those errors become NotSupported.
// - A compaction whose output is empty aborts the process if it cannot write that file. So the
//   error of a small output is reported only when the compaction opens it, which it does to verify
//   every output before it installs any. An empty output is deleted instead, with its error.
#pragma once

#include <memory>
#include <string>

namespace rocksdb {
class Env;
}

namespace perdure::rocks {

// `env` must outlive the result.
std::unique_ptr<rocksdb::Env> adapted_env(rocksdb::Env* env, const std::string& database_folder);

}  // namespace perdure::rocks
