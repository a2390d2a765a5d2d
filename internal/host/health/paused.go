package health

import (
	"context"
	"errors"
	"slices"
)

// Paused is a resource that a restore or a recovery has paused, because it has effects outside the
// cluster and the original cluster may still be running it.
type Paused struct {
	Type string `json:"type"` // such as "trigger"
	Name string `json:"name"`
	// Obstacle says why the resource cannot be resumed yet. Only a Resumer sets it.
	Obstacle string `json:"obstacle,omitempty"`
}

func (p Paused) String() string { return p.Type + " " + p.Name }

// Condition returns the condition that holds until the resource is resumed.
func (p Paused) Condition() Condition {
	return Condition{
		Kind: PausedByRestore, Subject: p.String(), Message: p.String() + " is paused since a restore or recovery",
		Remedy: `once the original cluster has stopped, run "runnel cluster resume"`,
	}
}

// Resumer resumes what a restore or a recovery has paused in one service, in all accounts and regions.
// It must not resume what a user has paused. It returns the resources that were paused, with an
// Obstacle for each that stays so. With dryRun it changes nothing.
type Resumer func(ctx context.Context, dryRun bool) ([]Paused, error)

// AddResumer registers the remedy for a service's PausedByRestore conditions.
func (b *Board) AddResumer(r Resumer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resumers = append(b.resumers, r)
}

// Resume calls every Resumer, even if some fail. It is safe to repeat.
func (b *Board) Resume(ctx context.Context, dryRun bool) (all []Paused, err error) {
	b.mu.Lock()
	resumers := slices.Clone(b.resumers)
	b.mu.Unlock()
	for _, resume := range resumers {
		some, resumeErr := resume(ctx, dryRun)
		all, err = append(all, some...), errors.Join(err, resumeErr)
	}
	for i := range all {
		all[i].Obstacle = line(all[i].Obstacle)
	}
	return all, err
}
