package benchreport

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
)

// CPUModel returns the name of this machine's CPU, or "unknown model".
func CPUModel() string { return cmp.Or(readCPUModel(), "unknown model") }

// readCPUModel returns "" if the system does not name its CPU, for whatever reason.
func readCPUModel() string {
	if runtime.GOOS == "darwin" {
		name, _ := exec.Command("/usr/sbin/sysctl", "-n", "machdep.cpu.brand_string").Output()
		return strings.TrimSpace(string(name))
	}
	listing, _ := os.ReadFile("/proc/cpuinfo")
	if name := modelIn(string(listing)); name != "" {
		return name
	}
	// On arm64 the kernel lists only part numbers, which lscpu translates.
	lscpu := exec.Command("lscpu")
	lscpu.Env = append(lscpu.Environ(), "LC_ALL=C")
	listing, _ = lscpu.Output()
	return modelIn(string(listing))
}

var modelLine = regexp.MustCompile(`(?mi)^\s*model name\s*:(.*)$`)

// modelIn finds the CPU's name in /proc/cpuinfo or in the output of lscpu.
func modelIn(listing string) string {
	match := modelLine.FindStringSubmatch(listing)
	if match == nil {
		return ""
	}
	return strings.Join(strings.Fields(match[1]), " ")
}
