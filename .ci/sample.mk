# make test-quick sets SAMPLE, and so does make test unless FULL=1. They then leave out the tests that take the most CPU time.
# .ci/run and the single steps, such as make test-shim, run them all. gates.mk and test-lab leave out whole suites.
ifneq ($(SAMPLE),)
RUST_SAMPLE = --exclude pontoon-plugin --lib --test paper --test golden --test rules --test store --test c_programs --test header --test layout
SLOW_RUST = plain_c valgrind_finds_no_leak_and_no_wild_access the_sanitizers_find_nothing
# Optimizing the simulator would take longer than this short run.
SIMULATOR_SAMPLE = --exclude pontoon-plugin --config profile.test.package.pontoon-sim.opt-level=0 --test cli
SLOW_SHIM = StateLargerThanMemory BurstIsSentOnceAndFillsTheLink ForwardingToDurableFSMsIsLinearizable \
  HealthyLeaderIsNeverDeposed RecoverAcceptsWhatOpenAccepts ClusterFindsTheEmptyServersOnItsList \
  FollowerCatchesUpUnderWritesOnATightVolume ReplayUnderWritesDoesNotFillTheVolume WordsSurviveAnHourOfFaults \
  LivesLeaveNothing IsolatedReplicasStopNoWrite MemoryKeepsALongLog MemoryDoesNotGrowWithTheLog \
  DownAfterDeposesNoHealthyLeader EndlessInitializationIsReported MeasureListsWhatTheTestsMiss \
  CheckFindsPlantedFaults CheckAcceptsEveryFormOfFSM CheckReopensAndRestoresADurableFSM ClientsOutliveTwoRestoresAndARecovery \
  RemedyForAMissingFileFSMWorksAtANewAddress EntriesStayOnDiskDuringASnapshotTransfer WhichPeersAreTrusted \
  EveryDirectoryCanBeLostWhileAllRestart EachFaultGetsOneMessage OffersToAVoterWithoutAMajorityBecomeRare \
  TooLongTraceGetsItsFailureAndIsReadInParts OverloadWithFaults ServerRestartsFromEveryPartOfABatch OperatorsCallDuringABurstCostsNoOutcome
SLOW_KV = NoSubsetOfADirectoryIsTakenForEmptyOrComplete ClientsAreForgotten SnapshotsStandStill
SLOW_LABRUN = DocumentsNameOnlyExistingIdentifiers VerifyEachYear EveryMixtureOfFiles FilesOfOursHaveNamesOfTheirOwn \
  TraceBeyondTheLimitIsExplainedInParts PlanOfTheKeyValueLab WorkspaceKeepsGodebug MakeParameters ArchiveHasOnlyItsPlatformsLibraries TraceEachYear \
  EachDriftKeepsEveryInstrument Hangs SummaryFitsOneScreen WishesOfAService HarnessKeepsWhatItUsesOfTheStudent \
  UnusableRustIsNamedAndDoesNotBlockInstall MakePassesPartsAndLimitsToLabrun OutputIsLimited PlanOf2025
SLOW_HARNESS = Benchmark OnlyAFullRunOfAnUntouchedSkeletonStops
endif

# $(call skip,NAMES) is the flag that leaves out these Go tests.
skip = $(if $(1),-skip '^Test($(subst $() ,|,$(strip $(1))))$$')
