package clusterconfig

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/lib/id"
	"grange/internal/node/config"
)

func TestNodeAnswersAnotherNodeBeforeItRestarts(t *testing.T) {
	loaded, err := config.Load(config.Sources{Environ: []string{"GRANGE_DATA_DIR=" + t.TempDir()}, UID: 1000})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var restarts atomic.Int32
		log := slog.New(slog.DiscardHandler)
		service := New(Options{Copy: NewCopy(loaded, log), Restart: func() { restarts.Add(1) }, Logger: log})

		refusal, err := service.Handlers()[MethodRestart](t.Context(), id.Node{1}, nil)
		if err != nil || len(refusal) > 0 {
			t.Fatalf("got %q, %v, want that the restart is accepted", refusal, err)
		}
		synctest.Wait()
		if restarts.Load() != 0 {
			t.Error("the node began to stop before its answer could be sent")
		}
		time.Sleep(restartDelay)
		synctest.Wait()
		if got := restarts.Load(); got != 1 {
			t.Errorf("got %d restarts, want 1", got)
		}
	})
}
