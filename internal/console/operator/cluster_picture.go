package operator

import (
	"cmp"
	"image"
	"math"
	"slices"

	"grange/internal/admin"
)

// Sizes in the picture, in its own units. The template "ops-picture" draws a house of this width, with this roof.
const (
	houseWidth = 140
	roofHeight = 52 // with the name of the home
	rowHeight  = 36 // of a machine
	disksWidth = 116
	rowsMax    = 6 // machines that a house shows
	labelsMax  = 3 // with more homes the lines cross, and their times stand in the text only
	sparseMax  = 5 // with more homes the lines that work are faint, so that a cut one stands out
)

// clusterPicture is homes on a circle, with their machines and disks, and the lines between them.
type clusterPicture struct {
	Box    image.Rectangle
	Houses []house
	Lines  []homeLine
	Dense  bool
}

type house struct {
	Box  image.Rectangle
	Name string
	Rows []machineRow
	More int // machines that are not shown
}

type machineRow struct {
	Y         int
	Name      string
	Condition admin.State
	Disks     []diskBar
}

type diskBar struct {
	X, Width, Used float64
	OK             bool
}

// homeLine is the line between two homes, as their machines tell of it.
type homeLine struct {
	A, B             string
	From, To, Middle image.Point
	Up, Known        bool
	RTTSeconds       float64
	Labelled         bool
}

func drawCluster(homes []*zoneView) (p clusterPicture) {
	for _, h := range homes {
		p.Houses = append(p.Houses, drawHouse(h))
	}
	gap := image.Pt(84, 40) // room for the time of a line
	if p.Dense = len(homes) > sparseMax; p.Dense {
		gap = image.Pt(12, 12)
	}
	centres := make([]image.Point, len(homes))
	for radius, crowded := 10.0, true; crowded; radius *= 1.03 {
		crowded = false
		for i := range p.Houses {
			angle := math.Pi * (2*float64(i) - 1) / float64(len(homes)) // the first two stand side by side at the top
			centres[i] = image.Pt(int(math.Round(radius*math.Sin(angle))), -int(math.Round(radius*math.Cos(angle))))
			box := &p.Houses[i].Box
			*box = box.Add(centres[i].Sub(box.Size().Div(2)).Sub(box.Min))
			garden := image.Rectangle{Min: box.Min.Sub(gap), Max: box.Max.Add(gap)}
			crowded = crowded || slices.ContainsFunc(p.Houses[:i], func(h house) bool { return h.Box.Overlaps(garden) })
		}
	}
	for i, a := range homes {
		p.Box = p.Box.Union(p.Houses[i].Box.Inset(-4))
		for j := i + 1; j < len(homes); j++ {
			line := homeLine{
				A: a.Name, B: homes[j].Name, From: centres[i], To: centres[j], Middle: centres[i].Add(centres[j]).Div(2),
				Labelled: len(homes) <= labelsMax,
			}
			line.hear(a, line.B)
			line.hear(homes[j], line.A)
			p.Lines = append(p.Lines, line)
		}
	}
	return p
}

// hear adds what the machines at one end say.
func (l *homeLine) hear(from *zoneView, to string) {
	for _, m := range from.Machines {
		for _, r := range m.Reach {
			if r.Zone == to {
				l.Known, l.Up, l.RTTSeconds = true, l.Up || r.Up > 0, max(l.RTTSeconds, r.RTTSeconds)
			}
		}
	}
}

func drawHouse(z *zoneView) house {
	h, shown := house{Name: clip(z.Name, 14)}, z.Machines
	if len(shown) > rowsMax { // trouble is not left out
		order := []admin.State{admin.Critical, admin.Degraded, admin.Checking, admin.Healthy}
		shown = slices.SortedStableFunc(slices.Values(shown), func(a, b *machine) int {
			return cmp.Compare(slices.Index(order, a.Condition()), slices.Index(order, b.Condition()))
		})[:rowsMax-1]
		h.More = len(z.Machines) - len(shown)
	}
	for i, m := range shown {
		row := machineRow{Y: roofHeight + i*rowHeight, Name: clip(m.Label(), 13), Condition: m.Condition()}
		for j, d := range m.Disks {
			each := float64(disksWidth+2) / float64(len(m.Disks))
			width := max(each-2, 1)
			full := float64(d.Used) / float64(max(d.Used+d.Free, 1))
			row.Disks = append(row.Disks, diskBar{
				X: float64(j) * each, Width: width, Used: math.Ceil(width * full), OK: d.State == diskOK,
			})
		}
		h.Rows = append(h.Rows, row)
	}
	h.Box = image.Rect(0, 0, houseWidth, roofHeight+min(len(z.Machines), rowsMax)*rowHeight+6)
	return h
}

// clip shortens a name of ASCII letters in its middle: those of machines often differ at their ends only.
func clip(name string, most int) string {
	if len(name) <= most {
		return name
	}
	return name[:most-5] + "…" + name[len(name)-3:]
}
