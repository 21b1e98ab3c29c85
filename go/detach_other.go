//go:build !unix

package odradektest

import "os/exec"

func detach(*exec.Cmd) {}
