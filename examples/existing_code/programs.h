// The main functions of the example's programs.
#pragma once

#ifdef __cplusplus
extern "C" {
#endif

// tickets serve HOST:PORT OTHER_HOST:PORT...    issues numbers, each at most once
// tickets take COUNT HOST:PORT...               asks for that many at once, and prints them
int tickets_main(int argc, char** argv);

// Each of these prints "found N" with the counter in its database, and then "committed N" after
// each increment. It prints "corrupt: WHY" if the database is damaged.
int sqlite_counter_main(int argc, char** argv);  // takes the value of PRAGMA synchronous
int leveldb_counter_main(int argc, char** argv);

#ifdef __cplusplus
}
#endif
