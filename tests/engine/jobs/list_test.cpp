#include <gtest/gtest.h>

#include "engine/jobs/job.h"
#include "engine/jobs/selection.h"

namespace perdure::jobs {
namespace {

StoredJob numbered_job(std::uint64_t number, std::uint64_t key_hash = 0) {
  return {.job = {.id = {.low = number}, .filter = "true"}, .key_hash = key_hash};
}

TEST(JobList, RefusesMoreRunningJobsThanTheLimit) {
  JobList list;
  for (std::uint64_t number = 0; number < running_max; ++number)
    ASSERT_TRUE(add(list, numbered_job(number)));
  EXPECT_EQ(add(list, numbered_job(99)).error().code, Code::full);
  cancel(list.jobs[1], {});
  EXPECT_TRUE(add(list, numbered_job(99)));
}

TEST(JobList, ForgetsTheOldestJobThatHasEnded) {
  JobList list;
  ASSERT_TRUE(add(list, numbered_job(0)));
  for (std::uint64_t number = 1; number <= kept_max; ++number) {
    ASSERT_TRUE(add(list, numbered_job(number)));
    cancel(list.jobs.back(), {});
  }
  EXPECT_EQ(list.jobs.size(), kept_max);
  EXPECT_NE(list.find({.low = 0}), nullptr);
  EXPECT_EQ(list.find({.low = 1}), nullptr);
}

TEST(JobList, AKnownIdempotencyKeyNamesTheEarlierJob) {
  JobList list;
  ASSERT_TRUE(add(list, numbered_job(1, 7)));
  EXPECT_EQ(add(list, numbered_job(2, 7))->id.low, 1U);
  StoredJob other = numbered_job(3, 7);
  other.job.action = admin::Action::purge;
  EXPECT_EQ(add(list, other).error().code, Code::conflict);
  EXPECT_EQ(list.jobs.size(), 1U);
}

// A job that lost its permissions would act on the invocations of all services.
TEST(JobList, StoresPermissionsInField15) {
  using namespace std::string_view_literals;
  EXPECT_EQ(wire::decode<admin::Job>("\x7a\x09operate:A"sv)->permissions, "operate:A");
  EXPECT_TRUE(wire::encode(admin::Job{.permissions = "operate:A"}).ends_with("\x7a\x09operate:A"));
}

TEST(JobFilter, MayBeTypedAsAClause) {
  for (const char* typed : {"a = 1", " WHERE a = 1;\n", "where\na = 1 ; "})
    EXPECT_EQ(condition_in(typed), "a = 1");
  EXPECT_EQ(condition_in("whereabouts = 1"), "whereabouts = 1");
  EXPECT_EQ(condition_in(std::string_view("where (").substr(0, 5)), "where");
  for (const std::string& typed : {std::string(), std::string(" ;"), std::string("where "),
                                   std::string(filter_bytes_max + 1, '1')}) {
    EXPECT_FALSE(condition_in(typed)) << typed;
  }
}

}  // namespace
}  // namespace perdure::jobs
