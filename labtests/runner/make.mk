# The top-level Makefile's macros: quoting of paths, and the flags of labrun.

# $(call quote,TEXT) is TEXT as one word of the shell. A path is never passed to a function of make that splits words.
quote = '$(subst ','\'',$(1))'
# $(call for_make,NAME) is a variable with each $ as the user typed it, unless it has a reference such as $(HOME).
open := (
for_make = $(if $(findstring $$$(open),$(value $(1)))$(findstring $${,$(value $(1))),$($(1)),$(value $(1)))
reject_shell = $(if $(findstring $$$$,$(value $(1))),$(error $(1) contains $$$$: let your shell expand the path, or write $$(NAME) for a variable))
# zsh and fish pass on the ~ of PREFIX=~/bin. The mark anchors the substitution.
home = $(subst <start>,,$(subst <start>~/,$(value HOME)/,<start>$(1)))
# $(call path,NAME) is the path in a variable.
path = $(call reject_shell,$(1))$(call home,$(call for_make,$(1)))
absolute = $(if $(filter /%,$(firstword $(call path,$(1)))),,$(CURDIR)/)$(call path,$(1))
# $(call option,FLAG,NAME) is a flag with the path in a variable, or nothing if that is empty.
option = $(if $(value $(2)),$(1) $(call quote,$(call path,$(2))))
in_target = $(call quote,$(TARGET)/$(1))
ROOT_FLAG = -root $(call quote,$(CURDIR))
RUN_LABRUN = $(call quote,$(LABRUN))

# How to run a lab: LAB=/path/to/checkout RUN=regexp COUNT=n JOBS=n RACE=1 VIRTUAL=1 KEEP=kvraft,rsm LIB=static C_HOST=1
CLOCK    = $(if $(filter-out 0,$(VIRTUAL)),-virtual,-real)
# Other tools put a search path into the environment's LIB. The cdylib has only been run on Linux.
LINKAGE  = $(or $(if $(filter environment,$(origin LIB)),$(filter static shared,$(LIB)),$(LIB)),$(if $(filter Linux,$(shell uname -s)),shared,static))
ON_C_HOST = $(filter-out 0,$(C_HOST))
C_HOST_LIBRARY = $(TARGET)/c_host.so
# For a library, labrun would choose the bundled lab of 2025, whose parts have other names.
TESTED_LAB = $(or $(call path,LAB),$(if $(ON_C_HOST),$(CURDIR)/labtests/src/raft))
LABFLAGS = $(ROOT_FLAG) -impl $(if $(ON_C_HOST),$(call quote,$(C_HOST_LIBRARY)),pontoon) $(if $(TESTED_LAB),-lab $(call quote,$(TESTED_LAB))) $(if $(RUN),-run $(call quote,$(value RUN))) -count $(or $(COUNT),1) $(if $(JOBS),-jobs $(JOBS)) \
           $(if $(filter-out 0,$(RACE)),-race) $(CLOCK) $(if $(KEEP),-keep $(KEEP)) -lib $(if $(ON_C_HOST),static,$(LINKAGE))

# What the years call the parts of their labs: Raft's are 2A to 2D until 2023, and 3A to 3D since.
PARTS = all 1 2 2A 2B 2C 2D 3A 3B 3C 3D 4A 4B 4C 5A 5B 5C kv
LOWERCASE_PARTS = 2a 2b 2c 2d 3a 3b 3c 3d 4a 4b 4c 5a 5b 5c
PART_TARGETS = $(addprefix test-,$(PARTS) $(LOWERCASE_PARTS))
PART_OF_TARGET = $(if $(filter $*,$(LOWERCASE_PARTS)),$(shell echo $* | tr a-d A-D),$*)
PARTS_IN_PARALLEL = $(and $(filter -j%,$(MAKEFLAGS)),$(word 2,$(filter $(PART_TARGETS),$(MAKECMDGOALS))))

# As for make search, a plain number is in seconds. Other tools may have a LIMIT in the environment.
RUN_LIMIT = $(if $(and $(LIMIT),$(filter command,$(origin LIMIT))),-limit "$(shell echo '$(LIMIT)' | sed 's/^[0-9.]*$$/&s/')")
