//go:build !purego

package checksum

import "golang.org/x/sys/cpu"

// hasLanes tells whether md5Blocks works on this machine.
var hasLanes = cpu.X86.HasAVX2

// md5Blocks adds blocks of 64 bytes, at least one, of each input to eight sums; state has them word by word.
//
//go:noescape
func md5Blocks(state *[4][lanesMax]uint32, inputs *[lanesMax]*byte, table *[64]uint32, blocks int)
