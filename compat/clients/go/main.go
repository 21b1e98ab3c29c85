// Scenarios for franz-go and sarama. An argument selects the scenarios whose name contains it.
package main

import "os"

func main() {
	registerFranz()
	registerSarama()
	registerEmptyBatches()
	os.Exit(run("go", os.Args[1:]))
}
