module perdure/simtest

go 1.24
