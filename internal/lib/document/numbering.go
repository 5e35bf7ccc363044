package document

import (
	"strconv"
	"strings"
)

const (
	bullet        = "•"
	maxListLevels = 10
	maxLists      = 4096
)

// listLevel says how the items of one level of a list are marked.
type listLevel struct {
	// format is "1", "a", "A", "i", "I" or bullet; "" gives no marker.
	format string
	// pattern has %1 for the number of the first level, and so on: "%1.%2)".
	pattern string
	start   int
}

// numbering counts the items of a list.
type numbering struct {
	levels [maxListLevels]listLevel
	counts [maxListLevels]int
}

// clampLevel returns a valid index of a level.
func clampLevel(level int) int { return min(max(level, 0), maxListLevels-1) }

// next returns the marker of the next item of a level, which counts from 0.
func (n *numbering) next(level int) string {
	n.counts[level]++
	clear(n.counts[level+1:])
	if n.levels[level].format == bullet {
		return bullet
	}
	marker := n.levels[level].pattern
	for i := level; i >= 0; i-- {
		number := n.levels[i].start + max(n.counts[i], 1) - 1
		marker = strings.ReplaceAll(marker, "%"+strconv.Itoa(i+1), formatOrdinal(number, n.levels[i].format))
	}
	return strings.TrimSpace(marker)
}

func formatOrdinal(number int, format string) string {
	var text string
	switch lower := strings.ToLower(format); {
	case format == "", format == bullet:
	case lower == "a" && 1 <= number && number <= 26*4:
		text = strings.Repeat(string(rune('a'+(number-1)%26)), (number-1)/26+1)
	case lower == "i" && 1 <= number && number < 4000:
		numerals := strings.Fields("m cm d cd c xc l xl x ix v iv i")
		for i, value := range []int{1000, 900, 500, 400, 100, 90, 50, 40, 10, 9, 5, 4, 1} {
			text += strings.Repeat(numerals[i], number/value)
			number %= value
		}
	default:
		text = strconv.Itoa(number)
	}
	if format == "A" || format == "I" {
		return strings.ToUpper(text)
	}
	return text
}
