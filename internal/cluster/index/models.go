package index

import (
	"maps"
	"slices"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
)

// models are the data models besides the objects, by the number that stands in their commands and questions. A number
// is never given again.
var models = map[uint32]engine.Model{item.Number: item.Model{}}

// inOrder are the models by their numbers: replicas must do the same.
func inOrder() (all []engine.Model) {
	for _, number := range slices.Sorted(maps.Keys(models)) {
		all = append(all, models[number])
	}
	return all
}

// Tables are all tables of a group's state, for people who look inside.
func Tables() []engine.Table {
	all := slices.Concat(engine.Tables(), object.Tables())
	for _, model := range inOrder() {
		all = append(all, model.Tables()...)
	}
	return all
}
