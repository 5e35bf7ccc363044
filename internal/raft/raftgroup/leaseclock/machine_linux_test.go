package leaseclock

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyRecognisablyPhysicalMachinesAreTrusted(t *testing.T) {
	type files = map[string]string
	const clocks = clockSource + "available_clocksource"
	pc := files{
		"proc/cpuinfo": "processor\t: 0\nflags\t\t: fpu vmx tsc\n", clocks: "tsc hpet acpi_pm\n",
		"sys/class/dmi/id/sys_vendor": "LENOVO\n", "proc/self/timens_offsets": "monotonic 0 0\nboottime 0 0\n",
	}
	arm := files{"proc/cpuinfo": "Features\t: fp asimd\n", clocks: "arch_sys_counter\n"}
	board := files{deviceTree + "model": "Raspberry Pi 4 Model B\x00", deviceTree + "compatible": "brcm,bcm2711\x00"}
	for name, test := range map[string]struct {
		arch       string
		base, more files
		want       string // part of the reason; empty for none
	}{
		"a PC":                   {"amd64", pc, nil, ""},
		"a board":                {"arm64", arm, board, ""},
		"the hypervisor bit":     {"amd64", pc, files{"proc/cpuinfo": "flags : fpu hypervisor\n"}, "CPUID"},
		"Xen":                    {"amd64", pc, files{"sys/hypervisor/type": "xen\n"}, "/sys/hypervisor: xen"},
		"a hidden bit, DMI":      {"amd64", pc, files{"sys/class/dmi/id/sys_vendor": "QEMU\n"}, "DMI: qemu"},
		"a hidden bit, a clock":  {"amd64", pc, files{clocks: "tsc kvm-clock\n"}, "clock source"},
		"a hidden bit, a device": {"amd64", pc, files{"sys/bus/virtio/devices/virtio0": ""}, "virtio"},
		"QEMU on Arm":            {"arm64", arm, files{deviceTree + "compatible": "linux,dummy-virt\x00"}, "dummy-virt"},
		"Xen on Arm":             {"arm64", arm, files{deviceTree + "hypervisor/name": ""}, "hypervisor node"},
		"Arm without a board":    {"arm64", arm, files{"sys/class/dmi/id/sys_vendor": "Some Cloud"}, "may be"},
		"a restored container":   {"amd64", pc, files{"proc/self/timens_offsets": "boottime -70 0\n"}, "time namespace"},
		"no processor flags":     {"amd64", pc, files{"proc/cpuinfo": ""}, "may be"},
		"neither /proc nor /sys": {"amd64", files{}, nil, "may be"},
	} {
		all := maps.Clone(test.base)
		maps.Copy(all, test.more)
		root := fstest.MapFS{}
		for path, text := range all {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := pauseRisk(root, test.arch); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
