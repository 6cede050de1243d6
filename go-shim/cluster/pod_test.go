package cluster

import "testing"

func TestPodIPFindsOnlyAbbreviationsOfAPodsName(t *testing.T) {
	const hosts = "# 192.0.2.9 db-0.db.shop.svc.cluster.local\n" +
		"192.0.2.8 a.staging.eu.example.test\n" +
		"192.0.2.1\tdb-0.db.shop.svc.cluster.local\tdb-0\n"
	for host, want := range map[string]string{
		"db-0.db.shop.svc": "192.0.2.1", "db-0.db.shop": "192.0.2.1", "DB-0.db": "192.0.2.1",
		"db-1.db.shop.svc": "<nil>", "db-0.db.other.svc": "<nil>", "db-0.db.sho": "<nil>", "db": "<nil>", "a": "<nil>",
	} {
		if got := podIP(hosts, host).String(); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}
