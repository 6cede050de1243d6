package raft

import (
	"testing"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/internal/test/truthtable"
)

// tableVoters are the reports that the tables name. A voter with a minus has not applied the index, which is 9.
var tableVoters = map[string]voterReport{
	"idle":     decodeReport(0, forward.Message{Applied: 9}),
	"idle-":    decodeReport(0, forward.Message{Applied: 8}),
	"busy":     decodeReport(0, forward.Message{Applied: 9, Text: busyObstacle}),
	"busy-":    decodeReport(0, forward.Message{Applied: 8, Text: busyObstacle}),
	"blocked":  decodeReport(0, forward.Message{Applied: 9, Text: logObstacle}),
	"declines": decodeReport(0, forward.Message{Applied: 9, DeclinesOffer: true}),
	"avoids":   decodeReport(0, forward.Message{Applied: 9, DeclinesOffer: true, Text: busyObstacle}),
	"avoids-":  decodeReport(0, forward.Message{Applied: 8, DeclinesOffer: true, Text: busyObstacle}),
	"pending":  {readiness: voterPending},
	"silent":   {readiness: voterSilent},
}

// firstTried returns the voter that is tried first, or the step that is taken instead.
func firstTried(h handover, voters ...voterReport) string {
	h.index = 9
	step, order := decideSuccessor(voters, h)
	if step == transferNow {
		return string(rune(order[0].id))
	}
	return map[successorStep]string{keepAsking: "ask", noSuccessor: "none"}[step]
}

func votersOf(in truthtable.Inputs) (a, b voterReport) {
	a, b = tableVoters[in["a"]], tableVoters[in["b"]]
	a.id, b.id = 'a', 'b'
	return a, b
}

// A leader that cannot serve, or is leaving, also takes an unwilling voter: one that declines offers and is deferred.
func TestSuccessorTable(t *testing.T) {
	truthtable.Check(t, `
		unwilling  leaving  late  a                                        b                                        result
		yes,no     *        *     idle                                     *                                        a
		*          *        *     idle-,busy,busy-,blocked,pending,silent  idle                                     b
		*          *        no    pending                                  idle-,busy,busy-,blocked,pending,silent  ask
		*          *        no    idle-,busy,busy-,blocked,silent          pending                                  ask
		*          *        yes   pending,silent                           pending,silent                           none
		*          *        no    silent                                   silent                                   none
		*          yes      no    idle-                                    idle-,busy,busy-,blocked,silent          ask
		*          yes      no    busy,busy-,blocked,silent                idle-                                    ask
		*          yes      yes   idle-                                    idle-,busy,busy-,blocked,pending,silent  a
		*          yes      yes   busy,busy-,blocked,pending,silent        idle-                                    b
		*          yes      yes   busy,busy-,blocked                       pending                                  a
		*          yes      yes   pending                                  busy,busy-,blocked                       b
		*          *        *     busy                                     busy,busy-,blocked,silent                a
		*          *        *     busy-,blocked,silent                     busy                                     b
		*          yes      *     busy-                                    busy-,blocked,silent                     a
		*          yes      *     blocked,silent                           busy-                                    b
		*          yes      *     blocked                                  blocked,silent                           a
		*          yes      *     silent                                   blocked                                  b
		*          no       *     busy                                     idle-                                    a
		*          no       *     idle-                                    busy                                     b
		*          no       yes   busy                                     pending                                  a
		*          no       yes   pending                                  busy                                     b
		*          no       *     idle-,busy-,blocked                      idle-,busy-,blocked,silent               none
		*          no       *     silent                                   idle-,busy-,blocked                      none
		*          no       yes   idle-,busy-,blocked                      pending                                  none
		*          no       yes   pending                                  idle-,busy-,blocked                      none
	`, func(in truthtable.Inputs) string {
		a, b := votersOf(in)
		h := handover{isLeaving: in.Is("leaving"), isOutOfTime: in.Is("late")}
		if in.Is("unwilling") {
			a.declinesOffer, h.deferred = a.readiness == voterIdle, deferredVoters{'a': {}}
		}
		return firstTried(h, a, b)
	})
}

// Voter a avoids leadership. It comes after a voter that can serve now, and before one that is behind or in a long call.
func TestSuccessorTableWithAnAvoidingVoter(t *testing.T) {
	truthtable.Check(t, `
		leaving  late  first  a        b                                  result
		*        *     *      *        idle                               b
		*        no    *      *        pending                            ask
		yes      no    *      *        idle-                              ask
		*        *     *      avoids   avoids-,busy,busy-,blocked,silent  a
		*        yes   *      avoids   idle-,pending                      a
		no       no    *      avoids   idle-                              a
		*        *     a      avoids   avoids                             a
		*        *     b      avoids   avoids                             b
		*        *     *      avoids-  avoids                             b
		yes      *     a      avoids-  avoids-                            a
		yes      *     b      avoids-  avoids-                            b
		yes      *     *      avoids-  busy,busy-,blocked,silent          a
		yes      yes   *      avoids-  idle-                              b
		yes      yes   *      avoids-  pending                            a
		no       *     *      avoids-  busy                               b
		no       *     *      avoids-  idle-,avoids-,busy-,blocked,silent  none
		no       yes   *      avoids-  pending                            none
	`, func(in truthtable.Inputs) string {
		a, b := votersOf(in)
		if in["first"] == "b" {
			a, b = b, a
		}
		return firstTried(handover{isLeaving: in.Is("leaving"), isOutOfTime: in.Is("late")}, a, b)
	})
}

// A leader that only avoids leadership needs a voter that serves immediately. The column offer says what became of its
// last offer to voter a, if the next one must still wait: a has not restarted, has crashed as leader, or has restarted
// for another reason.
func TestOfferTable(t *testing.T) {
	const unfit = "busy,busy-,blocked,silent,declines,avoids,avoids-"
	const soon = "idle-,pending"
	truthtable.Check(t, `
		late  offer           a                    b                    result
		*     none,restarted  idle                 *                    a
		*     same,crashed    idle                 idle                 b
		*     *               `+unfit+`,`+soon+`   idle                 b
		no    none,restarted  idle-                `+unfit+`,`+soon+`   ask
		no    *               pending              `+unfit+`,`+soon+`   ask
		no    *               `+unfit+`            `+soon+`             ask
		no    same,crashed    idle,idle-           `+soon+`             ask
		no    same,crashed    idle,idle-           `+unfit+`            none
		no    *               `+unfit+`            `+unfit+`            none
		yes   same,crashed    idle                 `+unfit+`,`+soon+`   none
		yes   *               `+unfit+`,`+soon+`   `+unfit+`,`+soon+`   none
	`, func(in truthtable.Inputs) string {
		a, b := votersOf(in)
		h := handover{isOptional: true, isOutOfTime: in.Is("late")}
		if in["offer"] != "none" {
			h.deferred = deferredVoters{'a': {mayHaveCrashed: in["offer"] == "crashed"}}
		}
		if in["offer"] != "same" {
			a.session = 1 << 40
		}
		return firstTried(h, a, b)
	})
}
