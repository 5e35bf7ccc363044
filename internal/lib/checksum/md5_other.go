//go:build !amd64 || purego

package checksum

const hasLanes = false

func md5Blocks(*[4][lanesMax]uint32, *[lanesMax]*byte, *[64]uint32, int) { panic("checksum: no lanes") }
