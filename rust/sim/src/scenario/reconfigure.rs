//! An operator who changes a server's settings with each start, and retires removed servers immediately.

use pontoon_core::Config;

use super::Scenario;
use crate::cluster::Cluster;
use crate::dice::{Purpose, between, chance, dice};
use crate::invariant::{SERVERS_MAX, name};
use crate::reconfigure::vary;

/// Each server's latest settings, and when it last stopped.
#[derive(Default)]
pub(super) struct Settings {
    configs: [Option<Config>; SERVERS_MAX],
    pub(super) stopped_us: [u64; SERVERS_MAX],
}

impl Scenario {
    /// The settings of a server that starts now. As the manual demands, it promises less than before only
    /// if it was stopped for its old election timeout.
    pub(super) fn next_config(&mut self, now_us: u64, at: usize, incarnation: u64) -> Config {
        let mut config = self.plan.setup.config(at, self.plan.seed ^ incarnation.rotate_left(40));
        if !self.plan.setup.service.varies_settings {
            return config;
        }
        vary(
            &mut dice(self.plan.seed, Purpose::Settings, at as u64, incarnation),
            &mut config,
        );
        if let Some(old) = &self.settings.configs[at]
            && old.read_lease
            && now_us < self.settings.stopped_us[at] + 1000 * old.election_timeout_ms_min
        {
            config.read_lease = true;
            config.election_timeout_ms_min = config.election_timeout_ms_min.max(old.election_timeout_ms_min);
            config.election_timeout_ms_max = config.election_timeout_ms_max.max(old.election_timeout_ms_max);
        }
        self.settings.configs[at] = Some(config.clone());
        config
    }

    /// Switches off the servers whose removal any server has shown. Often the others crash at that moment.
    pub(crate) fn retire_removed(&mut self, cluster: &mut Cluster) {
        let removed = cluster.shown_removed & !self.storage.stopped;
        let service = &self.plan.setup.service;
        let stores_commit = service.keeps_commit || service.identities.is_some(); // shrinking may drop both
        if removed == 0 || !service.retires || !stores_commit {
            return;
        }
        self.storage.stopped |= removed;
        let rng = &mut dice(self.plan.seed, Purpose::Reconfigure, 1, removed.into());
        for at in 0..self.plan.setup.servers {
            if removed >> at & 1 == 1 {
                cluster
                    .trace
                    .say(|| format!("{} is removed and switched off", name(at)));
                cluster.crash(self, at);
            } else if !self.calm && chance(rng, 600) {
                self.troubles.down_us[at] = between(rng, (0, 1000 * self.plan.setup.election_ms.1));
                cluster.crash(self, at);
            }
        }
    }
}
