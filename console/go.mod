// This file keeps the console and its node_modules out of the Go module.
module console
