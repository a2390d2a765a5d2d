//go:build integration

package main

import "testing"

func TestAcceptLossOnATerminal(t *testing.T) {
	dir := t.TempDir()
	n := startDev(t, dir)
	mustRun(t, "stream create orders")
	must(t, largeRecord, "put", "orders", "--random-key")
	n.stop()
	damageLargeRecord(t, dir)
	startDev(t, dir)
	for _, step := range []struct{ answer, result string }{{"y", "nothing was changed"}, {"orders", "exit code 0"}} {
		openPane(t, 200, 30, "cluster", "verify").text("exit code 7")
		p := openPane(t, 200, 30, "cluster", "accept-loss", "orders")
		p.text("Type orders to continue")
		p.tmux("send-keys", step.answer, "Enter")
		p.text(step.result)
	}
	mustRun(t, "cluster verify")
}
