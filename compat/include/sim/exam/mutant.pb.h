// sim/exam/mutant.pb.h has moved. This header keeps its old path working.
#pragma once

#include "sim/tools/mutation/mutant.pb.h"
