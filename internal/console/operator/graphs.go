package operator

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/ops/timeseries"
)

type graphsPage struct {
	Spans   []timeseries.Span
	Span    timeseries.Span
	Nodes   []admin.NodeInfo
	Node    string // "": all
	Missing []string
	Graphs  []graph
}

// graph is one figure over time, drawn as steps: each is 1 wide, and the whole is 100 high.
type graph struct {
	Title, Hint string
	Steps       int
	Line, Area  string // paths; empty: nothing is known
	Top         string // what the upper edge stands for
	Last, Peak  string
	LastAt      time.Time // when the step of Last began
}

func showGraphs(c *request) (err error) {
	query, l := c.HTTP.URL.Query(), c.Language
	p := graphsPage{
		Spans: timeseries.Spans, Span: cmp.Or(timeseries.Span(query.Get("span")), timeseries.Hour), Node: query.Get("node"),
	}
	if p.Nodes, err = c.admin().Nodes(c.Ctx); err != nil {
		return err
	}
	h, err := c.admin().History(c.Ctx, p.Span, p.Node)
	if err != nil {
		return err
	}
	p.Missing = h.Missing
	size := func(n float64) string { return l.Size(int64(n)) }
	add := func(title, hint string, write func(float64) string, value func(timeseries.Point) float64) {
		g := drawGraph(h.Points, value, write)
		g.Title, g.Hint = title, hint
		p.Graphs = append(p.Graphs, g)
	}
	add(l.Say("ops.graph.requests"), l.Say("ops.graph.requests.hint"), l.Number,
		func(p timeseries.Point) float64 { return p.RequestsPerSecond * 60 })
	add(l.Say("ops.graph.latency"), l.Say("ops.graph.latency.hint"), l.Milliseconds,
		func(p timeseries.Point) float64 { return cmp.Or(p.LatencySeconds, math.NaN()) })
	add(l.Say("ops.graph.errors"), l.Say("ops.graph.errors.hint", l.Duration(p.Span.Step())), l.Number,
		func(p timeseries.Point) float64 { return float64(p.Errors) })
	add(l.Say("ops.graph.traffic"), l.Say("ops.graph.traffic.hint"), size,
		func(p timeseries.Point) float64 { return p.BytesPerSecond })
	add(l.Say("ops.graph.cpu"), l.Say("ops.graph.cpu.hint"), func(n float64) string { return l.Number(n) + "\u00a0%" },
		func(p timeseries.Point) float64 { return p.Cores * 100 })
	add(l.Say("ops.graph.space"), l.Say("ops.graph.space.hint"), size,
		func(p timeseries.Point) float64 { return float64(p.UsedBytes) })
	return c.Show("ops-graphs", p)
}

// drawGraph leaves a gap where no node ran, or the value is NaN.
func drawGraph(points []timeseries.Point, value func(timeseries.Point) float64, write func(float64) string) graph {
	known := func(i int) bool {
		return i >= 0 && i < len(points) && points[i].Nodes > 0 && !math.IsNaN(value(points[i]))
	}
	g, peak := graph{Steps: len(points)}, 0.0
	for i, p := range points {
		if known(i) {
			peak, g.Last, g.LastAt = max(peak, value(p)), write(value(p)), p.Start
		}
	}
	top := 10.0
	if peak > 0 { // the next round number
		unit := math.Pow(10, math.Floor(math.Log10(peak)))
		top = (math.Floor(peak/unit) + 1) * unit
	}
	var line, area strings.Builder
	for i, p := range points {
		if !known(i) {
			continue
		}
		y := 100 - 100*value(p)/top
		if !known(i - 1) {
			fmt.Fprintf(&line, "M%d %.0f", i, y)
			fmt.Fprintf(&area, "M%d 100", i)
		}
		fmt.Fprintf(&line, "V%.0fh1", y)
		fmt.Fprintf(&area, "V%.0fh1", y)
		if !known(i + 1) {
			area.WriteString("V100z")
		}
	}
	g.Line, g.Area, g.Top, g.Peak = line.String(), area.String(), write(top), write(peak)
	return g
}
