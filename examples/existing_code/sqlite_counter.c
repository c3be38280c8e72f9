// Counts in an SQLite database with a rollback journal. It exits at any error.
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "programs.h"

static int keep_first_column(void* into, int columns, char** values, char** names) {
  (void)columns, (void)names;
  snprintf(into, 100, "%s", values[0]);
  return 0;
}

static const char* query(sqlite3* database, const char* sql) {
  static char value[100];
  const int code = sqlite3_exec(database, sql, keep_first_column, value, NULL);
  if (code == SQLITE_OK) return value;
  const int is_corrupt = code == SQLITE_CORRUPT || code == SQLITE_NOTADB;
  fprintf(is_corrupt ? stdout : stderr, "%s: %s\n", is_corrupt ? "corrupt" : "error",
          sqlite3_errmsg(database));
  exit(1);
}

int sqlite_counter_main(int argc, char** argv) {
  sqlite3* database = NULL;
  if (argc != 2 || sqlite3_open("counter.db", &database) != SQLITE_OK) return 1;
  query(database,
        sqlite3_mprintf("PRAGMA journal_mode = DELETE; PRAGMA synchronous = %Q", argv[1]));
  query(database, "CREATE TABLE IF NOT EXISTS counts (n INTEGER PRIMARY KEY, filler BLOB)");
  const char* const state = query(database, "PRAGMA integrity_check");
  if (strcmp(state, "ok") != 0) return printf("corrupt: %s\n", state), 1;
  long count = atol(query(database, "SELECT count(*) FROM counts"));
  printf("found %ld\n", count);
  for (;;) {
    query(database, "INSERT INTO counts (filler) VALUES (randomblob(1500))");
    printf("committed %ld\n", ++count);
    usleep(300000);
  }
}
