// Package slow tests that a slow server is not treated as a broken one. README.md describes its table.
package slow
