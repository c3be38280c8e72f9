module perdure/simtest

go 1.27.0
