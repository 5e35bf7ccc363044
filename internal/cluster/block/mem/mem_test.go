package mem_test

import (
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	"grange/internal/cluster/block/mem"
)

func TestKeepsTheContractOfBlockStores(t *testing.T) {
	blocktest.Run(t, func(*testing.T) block.Store { return mem.New() })
}
