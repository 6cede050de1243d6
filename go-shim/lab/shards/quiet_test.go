package shards

import (
	"log"
	"strings"
	"testing"

	"pontoon.dev/go-shim/lab/service"
)

func TestLabServicesStartWithoutAWarning(t *testing.T) {
	var output strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&output)
	service.NewKV(service.Options{})
	NewController(service.Options{})
	if output.Len() > 0 {
		t.Error(&output)
	}
}
