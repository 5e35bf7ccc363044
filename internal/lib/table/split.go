package table

// SplitCSV returns up to limit rows of a decoded CSV text, for a caller that knows none of its headings. It guesses the
// separator. With an error it also returns the rows before it.
func SplitCSV(text string, limit int) ([]Row, error) {
	s, _, err := readCSV(text, func([]Row) (index, score int) { return NoHeader, 0 })
	if len(s.rows) > limit {
		return s.rows[:limit], nil
	}
	return s.rows, err
}
