package junk

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"grange/internal/mail/message"
)

const (
	// weights is how many the model has. Words share them by their hashes.
	weights = 1 << 18
	// unit is the stored form of the weight 1.
	unit = 1024
	// learningRate is by how much one example that was judged quite wrongly moves the log-odds of its own message.
	learningRate = 4
	// examplesMin of each kind are needed before the model says anything.
	examplesMin = 20
	// How much of a message is looked at.
	messageBytesMax = 256 << 10
	textBytesMax    = 16 << 10
	featuresMax     = 1000
	wordBytesMax    = 40

	modelFormat = 1
	// The stored model is its format, two counts of four bytes, and the weights of two.
	modelFront = 9
	modelBytes = modelFront + 2*weights
)

// features are the numbers of the weights of a message, each once.
type features []uint32

func featuresOf(c message.Content) (all features, _ error) {
	root, err := message.Parse(io.NewSectionReader(c, 0, min(c.Size(), messageBytesMax)))
	if err != nil {
		return nil, err
	}
	add := func(where, text string, most int) {
		apart := func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Sc) }
		for word := range strings.FieldsFuncSeq(strings.ToLower(text[:min(len(text), textBytesMax)]), apart) {
			if most--; most < 0 || len(all) == featuresMax {
				return
			}
			h := fnv.New32a()
			_, _ = io.WriteString(h, where+" "+word[:min(len(word), wordBytesMax)]) // never fails
			all = append(all, (h.Sum32()^h.Sum32()>>18)%weights)
		}
	}
	for _, name := range []string{"From", "Reply-To", "Subject", "List-Id", "X-Mailer", "User-Agent"} {
		add(name, root.Header.Text(name), 30)
	}
	bodies := message.Split(root)
	for _, p := range bodies.Attachments[:min(len(bodies.Attachments), 5)] {
		add("attachment", p.MediaType()+" "+p.FileName(), 10)
	}
	for _, p := range bodies.HTML { // what people are shown
		add("body", p.MediaType(), 2)
		if p.Type != "text" {
			continue
		}
		text, err := p.PlainText(4 * textBytesMax)
		if err != nil {
			return nil, err
		}
		add("", text, featuresMax)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// model is a logistic regression, in its stored form.
type model []byte

func newModel() model { return append(model{modelFormat}, make([]byte, modelBytes-1)...) }

func (m model) check() error {
	if len(m) != modelBytes || m[0] != modelFormat {
		return errors.New("junk: the model is of a newer program")
	}
	return nil
}

// count is where the number of the examples of a kind stands.
func (m model) count(junk bool) []byte {
	if junk {
		return m[1:5]
	}
	return m[5:9]
}

func (m model) ready() bool {
	return min(binary.BigEndian.Uint32(m.count(true)), binary.BigEndian.Uint32(m.count(false))) >= examplesMin
}

func (m model) weight(n uint32) float64 {
	return float64(int16(binary.BigEndian.Uint16(m[modelFront+2*n:]))) / unit
}

// scale gives long and short messages the same say.
func (f features) scale() float64 { return 1 / math.Sqrt(float64(max(1, len(f)))) }

// probability is that of junk.
func (m model) probability(f features) float64 {
	var sum float64
	for _, n := range f {
		sum += m.weight(n)
	}
	return 1 / (1 + math.Exp(-sum*f.scale()))
}

// learn is one step of stochastic gradient descent.
func (m model) learn(f features, junk bool) {
	wrong := -m.probability(f)
	if junk {
		wrong++
	}
	for _, n := range f {
		w := math.Round((m.weight(n) + learningRate*wrong*f.scale()) * unit)
		binary.BigEndian.PutUint16(m[modelFront+2*n:], uint16(int16(min(max(w, math.MinInt16), math.MaxInt16))))
	}
	binary.BigEndian.PutUint32(m.count(junk), binary.BigEndian.Uint32(m.count(junk))+1)
}
