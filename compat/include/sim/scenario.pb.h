// sim/scenario.pb.h has moved. This header keeps its old path working.
#pragma once

#include "sim/framework/scenario.pb.h"
