#include "programs.h"

int main(int argc, char** argv) { return tickets_main(argc, argv); }
