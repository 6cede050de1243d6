package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

func deployFile(t *testing.T, name string) string {
	content, err := os.ReadFile(filepath.Join("deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestAlertsUseExportedMetrics(t *testing.T) {
	t.Parallel()
	var file struct {
		Groups []struct {
			Name  string
			Rules []struct {
				Alert, Expr, For string
				Annotations      map[string]string
			}
		}
	}
	s := newStatefulSet(t, false)
	s.must(yaml.Load([]byte(deployFile(t, "alerts.yaml")), &file, yaml.WithKnownFields()))
	s.scale(3)
	s.await(0, s.Liveness)
	if output, err := s.tool(0, "init"); err != nil {
		t.Fatal(output, err)
	}
	metrics := get(s.at(0, 8001), "/metrics")
	for _, rule := range file.Groups[0].Rules {
		names := regexp.MustCompile(`pontoon_\w+`).FindAllString(rule.Expr, -1)
		if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(metrics, "# TYPE "+name+" ") }) {
			t.Errorf("%s: a leader does not export all of %q", rule.Alert, names)
		}
	}
}

func TestManifestGivesClientsOnlyReadyPodsOfAFixedImage(t *testing.T) {
	manifest, hasService := deployFile(t, "kubernetes.yaml"), false
	for document := range strings.SplitSeq(manifest, "---\n") {
		var object struct {
			Kind string
			Spec struct {
				Unready  bool `yaml:"publishNotReadyAddresses"`
				Selector map[string]any
				Ports    []struct{ Port int }
			}
		}
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			t.Fatal(err)
		}
		spec := object.Spec
		hasService = hasService || object.Kind == "Service" && !spec.Unready && spec.Selector["app"] == "kv" && spec.Ports[0].Port == 6379
	}
	if hasTag := regexp.MustCompile(`image: \S+:\d`).MatchString(manifest); !hasService || !hasTag {
		t.Errorf("a Service for clients: %v, an image with a version: %v", hasService, hasTag)
	}
}

func TestCommandsAcceptAnotherSpellingOfAMember(t *testing.T) {
	t.Parallel()
	s := newStatefulSet(t, false)
	s.scale(3)
	s.await(0, s.Liveness)
	if output, err := s.tool(0, "init"); err != nil {
		t.Fatal(output, err)
	}
	host, port := address.Split(s.at(2, 7001))
	other := fmt.Sprintf("[::ffff:%s]:%d", host, port)
	for _, step := range []struct{ command, role string }{
		{"DEMOTE " + other, "learner"}, {"ADD " + other + " " + other + " " + s.at(2, 6379), "voter"}, {"LEADER " + other, "leader"},
	} {
		s.await(2, s.Readiness)
		if output, err := s.tool(0, "send", strings.Fields("RAFT "+step.command)...); err != nil {
			t.Fatalf("%s: %s", step.command, output)
		}
		s.until("the member is a "+step.role, func() bool {
			members, _ := s.tool(0, "send", "RAFT", "MEMBERS")
			return regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(s.at(2, 7001)) + ` +\S+ +` + step.role).MatchString(members)
		})
	}
}

func TestSystemdAcceptsTheUnit(t *testing.T) {
	c, unit := &cluster{T: t}, deployFile(t, "pontoon-kv.service")
	command := regexp.MustCompile(`(?s)ExecStart=(\S+) (.*?[^\\])\n`).FindStringSubmatch(unit)
	o, err := parseOptions(strings.Fields(strings.NewReplacer("\\", "", "%H", "a").Replace(command[2])))
	c.must(err)
	c.must(o.check())
	tool(t, "systemd-analyze")
	program, err := os.Executable()
	c.must(err)
	path := filepath.Join(t.TempDir(), "pontoon-kv.service")
	c.must(os.WriteFile(path, []byte(strings.Replace(unit, command[1], program, 1)), 0o644))
	if output, err := exec.Command("systemd-analyze", "verify", path).CombinedOutput(); err != nil || strings.Contains(string(output), "pontoon-kv.service") {
		t.Errorf("%v: %s", err, output)
	}
}

type httpProbe struct {
	Get struct {
		Path string
		Port int
	} `yaml:"httpGet"`
}

type container struct {
	Args      []string
	Startup   httpProbe `yaml:"startupProbe"`
	Liveness  httpProbe `yaml:"livenessProbe"`
	Readiness httpProbe `yaml:"readinessProbe"`
}

// statefulSet plays the controller of the manifest's StatefulSet. Each port of each pod is a port on loopback.
type statefulSet struct {
	*cluster
	container
	isOrdered bool
	secret    string
	addresses map[string]string // by pod and port, as in "kv-0:7001"
	pods      []*process
	writes    atomic.Int64 // acknowledged
}

const podsMax = 5

func newStatefulSet(t *testing.T, isOrdered bool) *statefulSet {
	s := &statefulSet{cluster: &cluster{T: t, folder: t.TempDir()}, isOrdered: isOrdered, addresses: map[string]string{}}
	documents := strings.Split(deployFile(t, "kubernetes.yaml"), "---\n")
	var manifest struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []container }
			}
		}
	}
	s.must(yaml.Unmarshal([]byte(documents[len(documents)-1]), &manifest))
	if s.container = manifest.Spec.Template.Spec.Containers[0]; isOrdered {
		s.Readiness = s.Liveness // as the manifest says
	}
	for n := range podsMax {
		for _, port := range []int{7001, 6379, 8001} {
			s.addresses[fmt.Sprintf("kv-%d:%d", n, port)] = free(t)
		}
	}
	s.secret = filepath.Join(s.folder, loopback())
	s.must(certificates(s.folder, loopback()))
	s.must(os.WriteFile(filepath.Join(s.secret, "password"), []byte("secret"), 0o600))
	t.Cleanup(func() {
		killAll(s.pods)
		for n := 0; n < podsMax && t.Failed(); n++ {
			output := s.output(&process{id: n})
			t.Logf("kv-%d wrote:\n%s", n, output[max(0, len(output)-3000):])
		}
	})
	return s
}

func (s *statefulSet) at(n, port int) string { return s.addresses[fmt.Sprintf("kv-%d:%d", n, port)] }

var podAddress = regexp.MustCompile(`(?:(kv-\d)\.kv\.default\.svc)?:(\d+)`)

// create starts a pod.
func (s *statefulSet) create(n int) *process {
	p := &process{id: n, folder: s.path("volume", n), exited: make(chan struct{})}
	s.must(os.MkdirAll(filepath.Join(p.folder, "lost+found"), 0o700))
	var args []string
	for _, arg := range s.Args {
		arg = podAddress.ReplaceAllStringFunc(strings.ReplaceAll(arg, "$(POD)", fmt.Sprint("kv-", n)), func(text string) string {
			parts := podAddress.FindStringSubmatch(text)
			if parts[1] != "" {
				return s.addresses[parts[1]+":"+parts[2]]
			}
			// Like a wildcard, this differs from the advertised address, but it stays on loopback.
			host, port := address.Split(s.addresses[fmt.Sprintf("kv-%d:%s", n, parts[2])])
			return fmt.Sprintf("[::ffff:%s]:%d", host, port)
		})
		args = append(args, strings.NewReplacer("=/data", "="+p.folder, "=/secret", "="+s.secret).Replace(arg))
	}
	log, err := os.OpenFile(s.path("log", n), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	s.must(err)
	defer log.Close()
	p.command = exec.Command(os.Args[0], append(args, "-snapshot-bytes=20000")...)
	p.command.Env, p.command.Stdout, p.command.Stderr = append(os.Environ(), "PONTOON_KV_SERVER=1"), log, log
	s.must(p.command.Start())
	go func() {
		p.command.Wait()
		close(p.exited)
	}()
	return p
}

func (s *statefulSet) passes(n int, probe httpProbe) bool {
	web := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := web.Get("http://" + s.at(n, probe.Get.Port) + probe.Get.Path)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode < 400
}

// await waits until a pod passes a probe. After its start, the kubelet must never have a reason to restart it.
func (s *statefulSet) await(n int, probe httpProbe) {
	s.Helper()
	s.until(fmt.Sprintf("kv-%d has started", n), func() bool { return s.passes(n, s.Startup) })
	s.until(fmt.Sprintf("kv-%d passes %s", n, probe.Get.Path), func() bool {
		if !s.passes(n, s.Liveness) {
			s.Fatalf("kv-%d fails its liveness probe", n)
		}
		return s.passes(n, probe)
	})
}

func (s *statefulSet) delete(n int) {
	s.pods[n].signal(syscall.SIGTERM)
	s.until(fmt.Sprintf("kv-%d has exited", n), s.pods[n].hasExited)
}

func (s *statefulSet) scale(replicas int) {
	for n := len(s.pods); n < replicas; n++ {
		if s.pods = append(s.pods, s.create(n)); s.isOrdered {
			s.await(n, s.Readiness)
		}
	}
	for n := len(s.pods) - 1; n >= replicas; n-- {
		s.delete(n)
		s.pods = s.pods[:n]
	}
}

// tool runs a command of pontoon-kv against a pod.
func (s *statefulSet) tool(n int, command string, args ...string) (string, error) {
	flags := append(strings.Fields(command), "-password-file", filepath.Join(s.secret, "password"), s.at(n, 6379))
	return run(os.Args[0], nil, append(flags, args...)...)
}

// settle waits until every pod is healthy, and the pods are the voters.
func (s *statefulSet) settle() {
	s.Helper()
	health := s.Liveness
	health.Get.Path = "/health"
	for n := range s.pods {
		s.await(n, health)
	}
	s.until("the pods are the voters", func() bool {
		members, _ := s.tool(0, "send", "RAFT", "MEMBERS")
		return strings.Count(members, "\n") == len(s.pods)+1 && strings.Count(members, " voter ") == len(s.pods)-1
	})
	s.awaitWrites()
}

func (s *statefulSet) awaitWrites() {
	s.Helper()
	want := s.writes.Load() + 10
	s.until("writes are acknowledged", func() bool { return s.writes.Load() >= want })
}

// write sets new keys on whichever pod leads. The returned function stops it, and checks that every pod has them.
func (s *statefulSet) write() (check func()) {
	var isOver atomic.Bool
	var writer sync.WaitGroup
	keys, password := []string{}, access{password: "secret"}
	writer.Go(func() {
		for i, n := 0, 0; !isOver.Load(); i++ {
			if _, err := callOnce(s.at(n, 6379), password, time.Second, "SET", fmt.Sprint(i), "acknowledged"); err == nil {
				keys = append(keys, fmt.Sprint(i))
				s.writes.Add(1)
			} else {
				n = (n + 1) % podsMax
			}
			time.Sleep(10 * time.Millisecond) // paces the workload
		}
	})
	stop := func() { isOver.Store(true); writer.Wait() }
	s.Cleanup(stop)
	return func() {
		stop()
		for n := range s.pods {
			s.until(fmt.Sprintf("kv-%d serves a read", n), func() bool {
				count, err := callReadOnly(s.at(n, 6379), password, timeout, slices.Concat([]string{"EXISTS"}, keys)...)
				if err == nil && count != fmt.Sprint(len(keys)) {
					s.Fatalf("kv-%d has %s of %d acknowledged keys", n, count, len(keys))
				}
				return err == nil
			})
		}
		s.Logf("all pods have the %d acknowledged keys", len(keys))
	}
}

func TestStatefulSetLosesNothing(t *testing.T) {
	if os.Getenv("PONTOON_LONG") == "" {
		t.Skip("set PONTOON_LONG=1, as make test-release does")
	}
	for name, isOrdered := range map[string]bool{"ordered": true, "parallel": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStatefulSet(t, isOrdered)
			initialize := func(command, want string) {
				t.Helper()
				s.await(0, s.Liveness)
				if output, _ := s.tool(0, command); !strings.Contains(output, want) {
					t.Fatalf("%s: got %q, want %q", command, output, want)
				}
			}
			s.scale(1)
			initialize("init", "init -force")
			initialize("init -force", "Initialized")
			check := s.write()
			for _, replicas := range []int{3, 5, 3, 5} {
				for n := len(s.pods) - 1; n >= replicas; n-- {
					s.until("the pod is removed", func() bool {
						output, err := s.tool(0, "send", "RAFT", "REMOVE", s.at(n, 7001))
						return err == nil || strings.Contains(output, "no member has the address")
					})
					s.scale(n)
					s.must(os.RemoveAll(s.path("volume", n)))
				}
				s.scale(replicas)
				s.settle()
			}
			for lost := range podsMax {
				killAll(s.pods)
				s.pods = nil
				id, err := datadir.Dir(s.path("volume", lost)).ID()
				s.must(errors.Join(err, os.RemoveAll(s.path("volume", lost))))
				if s.scale(podsMax); lost == 0 {
					initialize("init", "already initialized")
				}
				s.until("the lost member is removed", func() bool {
					_, err := s.tool((lost+1)%podsMax, "send", "RAFT", "REMOVE", fmt.Sprint(id))
					return err == nil
				})
				s.settle()
			}
			for n := podsMax - 1; n >= 0; n-- { // a rolling update
				s.delete(n)
				s.awaitWrites()
				s.pods[n] = s.create(n)
				s.await(n, s.Readiness)
			}
			s.settle()
			check()
		})
	}
}
