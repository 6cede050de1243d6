# make test sets SAMPLE, unless FULL=1, and then leaves out the tests that take the most CPU time.
# .ci/run and the single steps, such as make test-shim, run them all. The sample of the labs is in test-lab.
ifneq ($(SAMPLE),)
SLOW_RUST = every_storage_fault_occurs_and_is_survived members_come_and_go_in_every_order_of_events \
  a_seed_gives_the_same_trace_every_time every_c_standard
SLOW_SHIM = StateLargerThanMemory BurstIsSentOnceAndFillsTheLink ForwardingToDurableFSMsIsLinearizable \
  HealthyLeaderIsNeverDeposed RecoverAcceptsWhatOpenAccepts ClusterFindsTheEmptyServersOnItsList
SLOW_KV = NoSubsetOfADirectoryIsTakenForEmptyOrComplete ClientsAreForgotten SnapshotsStandStill
SLOW_LABRUN = DocumentsAndMessagesUseTheSameTerms DocumentsOfTheAPIUseStandardTerms DocumentsNameOnlyExistingIdentifiers \
  DocumentsUseStandardTermsAndShortLines VerifyEachYear
SLOW_HARNESS = Benchmark
SEARCHES = . ./finite ./peers -run NoViolation -seeds 5
else
# make test-compat runs the table of slow servers.
SEARCHES = $$($(GO) -C go-shim/operatorsearch list ./... | grep -v '/slow$$')
endif

# $(call skip,NAMES) is the flag that leaves out these Go tests.
skip = $(if $(1),-skip '^Test($(subst $() ,|,$(strip $(1))))$$')
