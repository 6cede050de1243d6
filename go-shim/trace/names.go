package trace

import "fmt"

// kindNames are all kinds; others have none.
var kindNames = [256]string{
	Run: "Run", TestStart: "TestStart", TestEnd: "TestEnd", Failure: "Failure",
	Make: "Make", Kill: "Kill", Link: "Link", Propose: "Propose", State: "State",
	Receive: "Receive", Send: "Send", Handle: "Handle", Reply: "Reply",
	Return: "Return", Lost: "Lost", Enter: "Enter", Leave: "Leave", Group: "Group", Name: "Name", Resume: "Resume",
	Save: "Save", Invoke: "Invoke", Result: "Result", LateReceive: "LateReceive",
	Timeout: "Timeout", TimerReset: "TimerReset", RoleChange: "RoleChange",
	Vote: "Vote", Append: "Append", Truncate: "Truncate", Persist: "Persist",
	Commit: "Commit", Apply: "Apply", Snapshot: "Snapshot", Install: "Install",
	Member: "Member", Alive: "Alive", printed: "Print", lineRecord: "Line", lineString: "LineString",
}

// String returns the name of the kind's constant.
func (k Kind) String() string {
	if name := kindNames[k]; name != "" {
		return name
	}
	return fmt.Sprintf("Kind(%d)", uint8(k))
}

// String returns the role's name.
func (r Role) String() string {
	switch r {
	case Follower:
		return "follower"
	case Candidate:
		return "candidate"
	case Leader:
		return "leader"
	case PreCandidate:
		return "pre-candidate"
	}
	return fmt.Sprintf("Role(%d)", uint8(r))
}

// String returns the RPC's name in the paper.
func (t Type) String() string {
	switch t {
	case Other:
		return "other"
	case AppendEntries:
		return "AppendEntries"
	case RequestVote:
		return "RequestVote"
	case InstallSnapshot:
		return "InstallSnapshot"
	case PreVote:
		return "PreVote"
	case TimeoutNow:
		return "TimeoutNow"
	case ReadIndex:
		return "ReadIndex"
	}
	return fmt.Sprintf("Type(%d)", uint8(t))
}
