package leaseclock

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"
)

const (
	deviceTree  = "sys/firmware/devicetree/base/"
	clockSource = "sys/devices/system/clocksource/clocksource0/"
)

// hypervisorNames are parts of the names, in lower case, that hypervisors give to their firmware, boards and clocks.
var hypervisorNames = []string{
	"virt", "qemu", "kvm", "xen", "vmware", "hyperv", "hyper-v", "innotek", "bochs", "bhyve", "parallels", "openstack",
	"amazon ec2", "google compute", "cloud hypervisor", "crosvm",
}

// pauseRisk is PauseRisk for the machine whose /proc and /sys are below root. arch is a GOARCH.
func pauseRisk(root fs.FS, arch string) string {
	if sign := hypervisorSign(root); sign != "" {
		return "this is a virtual machine (" + sign + ")"
	}
	return cmp.Or(timeNamespaceRisk(root), missingEvidence(root, arch))
}

// hypervisorSign names the first sign of a hypervisor, if there is any.
func hypervisorSign(root fs.FS) string {
	if slices.Contains(cpuFlags(root), "hypervisor") {
		return "CPUID hypervisor bit"
	}
	if name := readLower(root, "sys/hypervisor/type"); name != "" {
		return "/sys/hypervisor: " + name
	}
	if _, err := fs.Stat(root, deviceTree+"hypervisor"); err == nil {
		return "device tree: hypervisor node"
	}
	for _, source := range []struct{ name, path string }{
		{"DMI", "sys/class/dmi/id/sys_vendor"},
		{"DMI", "sys/class/dmi/id/product_name"},
		{"device tree", deviceTree + "compatible"},
		{"device tree", deviceTree + "model"},
		{"clock source", clockSource + "available_clocksource"},
	} {
		text := readLower(root, source.path)
		if slices.ContainsFunc(hypervisorNames, func(name string) bool { return strings.Contains(text, name) }) {
			return source.name + ": " + text
		}
	}
	if devices, _ := fs.ReadDir(root, "sys/bus/virtio/devices"); len(devices) > 0 { // no such bus: no devices
		return "virtio devices"
	}
	return ""
}

// timeNamespaceRisk finds shifted clocks, which is how a container is restored from a checkpoint.
func timeNamespaceRisk(root fs.FS) string {
	if strings.ContainsAny(readLower(root, "proc/self/timens_offsets"), "123456789") {
		return "the process runs in a time namespace with shifted clocks"
	}
	return ""
}

// missingEvidence says why the absence of signs proves nothing. Only x86 has a hypervisor bit; on other processors a
// physical machine is recognised by a device tree that names its board.
func missingEvidence(root fs.FS, arch string) string {
	x86 := arch == "amd64" || arch == "386"
	switch {
	case readLower(root, clockSource+"available_clocksource") == "":
		return "this may be a virtual machine or a sandbox (/sys does not show the clock source)"
	case x86 && len(cpuFlags(root)) == 0:
		return "this may be a virtual machine (/proc/cpuinfo shows no processor flags)"
	case !x86 && readLower(root, deviceTree+"model") == "":
		return "this may be a virtual machine (no device tree names a board)"
	}
	return ""
}

// cpuFlags are those of the first x86 processor.
func cpuFlags(root fs.FS) []string {
	raw, _ := fs.ReadFile(root, "proc/cpuinfo") // unreadable: no flags
	for line := range strings.Lines(string(raw)) {
		name, flags, _ := strings.Cut(line, ":")
		if strings.TrimSpace(name) == "flags" {
			return strings.Fields(flags)
		}
	}
	return nil
}

// readLower is the text of a small file on one line, in lower case; empty when the file cannot be read.
func readLower(root fs.FS, path string) string {
	raw, _ := fs.ReadFile(root, path)
	return strings.Join(strings.Fields(strings.ReplaceAll(strings.ToLower(string(raw)), "\x00", " ")), " ")
}
