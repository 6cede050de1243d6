package simdisk

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/go-shim/internal/volume"
)

// Image is a tree of small files: the content of each, by its relative path.
type Image map[string]string

// Unpack writes the files below dir.
func (image Image) Unpack(dir string) error {
	for name, content := range image {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// PowerCuts calls write, which creates, renames and removes small files below root in one goroutine. It
// returns what a power cut before each sync could leave, and what is certain to survive one at the end.
// A name is durable once its directory is synced. Until then, each change of a name may survive on its own.
// A file that was replaced or removed does not return after any other sync, which can write its freed inode.
func PowerCuts(root string, write func()) (during []Image, after Image) {
	r := &recorder{Volume: volume.Of(root), root: root, durable: list(root)}
	defer volume.Mount(root, r)()
	write()
	return r.images, reachable(r.durable)
}

// directory is the content of a directory's entry in a listing.
const directory = "/"

type recorder struct {
	volume.Volume
	root    string
	durable Image // with directories
	images  []Image
}

// dropFreed removes the durable names of the files that no longer exist.
func (r *recorder) dropFreed(now Image) {
	existing := slices.Collect(maps.Values(now))
	maps.DeleteFunc(r.durable, func(_, content string) bool { return !slices.Contains(existing, content) })
}

func (r *recorder) Sync(file *os.File) error {
	now := list(r.root)
	all := maps.Clone(now)
	maps.Copy(all, r.durable)
	outcomes := []Image{maps.Clone(r.durable)}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if now[name] == r.durable[name] {
			continue
		}
		for _, outcome := range outcomes {
			outcomes = append(outcomes, maps.Clone(outcome).take(name, now))
		}
		if filepath.Dir(filepath.Join(r.root, name)) == filepath.Clean(file.Name()) {
			r.durable.take(name, now)
		}
	}
	for _, outcome := range outcomes {
		if isAtomic(outcome, all, now) {
			r.images = append(r.images, reachable(outcome))
		}
	}
	r.dropFreed(now)
	return nil
}

// isAtomic reports whether each file that was renamed has one of its names in an outcome.
func isAtomic(outcome, before, now Image) bool {
	has := func(image Image, content string) bool {
		return slices.Contains(slices.Collect(maps.Values(image)), content)
	}
	for name, content := range before {
		if isRenamed := now[name] != content && has(now, content); isRenamed && !has(outcome, content) {
			return false
		}
	}
	return true
}

// take makes one name as it is in another image.
func (image Image) take(name string, from Image) Image {
	delete(image, name)
	if content, ok := from[name]; ok {
		image[name] = content
	}
	return image
}

func list(root string) Image {
	image := Image{}
	filepath.WalkDir(root, func(path string, entry os.DirEntry, err error) error {
		name, _ := filepath.Rel(root, path)
		content, _ := os.ReadFile(path)
		image[name] = string(content)
		if err == nil && entry.IsDir() {
			image[name] = directory
		}
		return err
	})
	return image
}

// reachable returns the files of a listing that have all their parent directories.
func reachable(listing Image) Image {
	image := Image{}
	for name, content := range listing {
		parent := filepath.Dir(name)
		for parent != "." && listing[parent] == directory {
			parent = filepath.Dir(parent)
		}
		if parent == "." && content != directory {
			image[name] = content
		}
	}
	return image
}
