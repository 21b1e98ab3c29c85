//go:build unix

package odradektest

import (
	"os/exec"
	"syscall"
)

// detach lets the broker outlive a SIGKILL to the test's process group, so that it can delete its data.
func detach(command *exec.Cmd) { command.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
