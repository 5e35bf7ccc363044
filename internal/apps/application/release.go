package application

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"grange/internal/apps/recipe"
	"grange/internal/lib/phrase"
)

// Source says which recipe and images an installation or upgrade uses.
type Source struct {
	// Recipe names one that comes with Grange.
	Recipe string `json:"recipe,omitempty"`
	// RecipeText is an operator's own recipe.
	RecipeText string `json:"recipe_text,omitempty"`
	// Images replace those of the recipe, by container. The name "" stands for the only container.
	Images map[string]string `json:"images,omitempty"`
}

// Parse reads a release's recipe.
func (r Release) Parse() (*recipe.Recipe, error) {
	parsed, err := recipe.Parse(r.Recipe)
	if err != nil {
		return nil, refuse(phrase.Invalid, "the recipe is wrong: %v", err)
	}
	return parsed, nil
}

// newRelease checks a source. An image below localhost/ is looked for on the machine of node.
func newRelease(source Source, node string) (Release, *recipe.Recipe, error) {
	release := Release{ID: rand.Text()[:12], Recipe: source.RecipeText, Images: map[string]Image{}}
	if source.Recipe != "" && source.RecipeText != "" {
		return release, nil, refuse(phrase.Invalid, "give the name of a recipe or its text, not both")
	}
	if source.RecipeText == "" {
		text, found := recipe.Shipped(source.Recipe)
		if !found {
			return release, nil, refuse(phrase.Invalid, "there is no recipe %.60q: choose one of %s, or give a file of "+
				"your own", source.Recipe, strings.Join(recipe.Names(), ", "))
		}
		release.Recipe = text
		release.Shipped = source.Recipe
	}
	parsed, err := release.Parse()
	if err != nil {
		return release, nil, err
	}
	names, err := imageNames(parsed, source.Images)
	for container, name := range names {
		image := Image{Name: name}
		if strings.HasPrefix(name, "localhost/") {
			image.Node = node
		}
		release.Images[container] = image
	}
	return release, parsed, err
}

// releaseToInstall is newRelease for a record that may have data from an earlier installation. An installation takes no
// snapshot, so with the same recipe it returns to the version that last ran. The application's name stands for that.
func (r *Record) releaseToInstall(source Source, node string) (Release, *recipe.Recipe, error) {
	isSameRecipe := source.RecipeText == r.Current.Recipe
	if source.Recipe != "" {
		isSameRecipe = source.RecipeText == "" && (source.Recipe == r.Current.Shipped || source.Recipe == r.Name)
	}
	if !r.HasData || !isSameRecipe {
		return newRelease(source, node)
	}
	release, parsed, err := newRelease(Source{RecipeText: r.Current.Recipe, Images: source.Images}, node)
	release.Shipped = r.Current.Shipped
	for container, image := range r.Current.Images {
		if image.Node != "" {
			image.Digest = "" // a removal deletes the store's copy
		}
		if !source.choosesImage(container) {
			release.Images[container] = image
		}
	}
	return release, parsed, err
}

func (s Source) choosesImage(container string) bool {
	return s.Images[container] != "" || s.Images[""] != ""
}

// checkSameImages refuses an installation whose recipe would silently start another version on the data that was kept.
func (r *Record) checkSameImages(next Release, source Source) error {
	for _, container := range slices.Sorted(maps.Keys(next.Images)) {
		last, ran := r.Current.Images[container]
		if r.HasData && ran && last.Name != next.Images[container].Name && !source.choosesImage(container) {
			return refuse(phrase.Invalid, `the data of %s is from %s: run "grange app install %[1]s --host %[3]s", and `+
				"then upgrade it, which takes a snapshot", r.Name, last.Name, r.Host)
		}
	}
	return nil
}

// imageNames returns the image of each container.
func imageNames(parsed *recipe.Recipe, chosen map[string]string) (map[string]string, error) {
	names := map[string]string{}
	for _, c := range parsed.Containers {
		names[c.Name] = c.Image
	}
	for container, name := range chosen {
		if len(parsed.Containers) == 1 {
			container = cmp.Or(container, parsed.Containers[0].Name)
		}
		if _, found := names[container]; !found {
			return nil, refuse(phrase.Invalid, "write the image as CONTAINER=IMAGE, for one of these containers: %s",
				strings.Join(slices.Sorted(maps.Keys(names)), ", "))
		}
		if !strings.Contains(name, "/") { // as Podman names what it builds
			name = "localhost/" + name
		}
		if err := recipe.CheckImage(name); err != nil {
			return nil, refuse(phrase.Invalid, "%v", err)
		}
		names[container] = name
	}
	return names, nil
}

// generateSecrets adds those of a recipe that the record lacks. None is ever replaced or dropped: it may encrypt data.
func (r *Record) generateSecrets(parsed *recipe.Recipe) {
	if r.Secrets == nil {
		r.Secrets = map[string]string{}
	}
	for _, name := range parsed.Secrets {
		if _, found := r.Secrets[name]; !found {
			var secret [32]byte
			_, _ = rand.Read(secret[:]) // it never fails
			r.Secrets[name] = hex.EncodeToString(secret[:])
		}
	}
}
