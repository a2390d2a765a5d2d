package supervise

import (
	"iter"
	"time"
)

// Appointment says which node does a service's work for a leader that does not run the service.
// Package service/internal/standin makes and uses appointments.
type Appointment struct {
	StandIn string
	Groups  []uint32 // that the leader leads
	Expires time.Time
}

// Appoint replaces the appointment that a leader has made.
func (m *Monitor) Appoint(leader string, a Appointment) { m.appointments.Store(leader, a) }

// Appointments returns the current appointments by leader.
func (m *Monitor) Appointments() iter.Seq2[string, Appointment] {
	return func(yield func(string, Appointment) bool) {
		m.appointments.Range(func(leader, value any) bool {
			a := value.(Appointment)
			return time.Now().After(a.Expires) || yield(leader.(string), a)
		})
	}
}
