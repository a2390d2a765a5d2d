package harness

import "time"

// WarmUp repeats a load in steps until its rate stops rising.
type WarmUp struct {
	Min, Max time.Duration // Max takes precedence
	Window   int           // the mean rate of so many steps is compared with that of the steps before them
	Known    float64       // the rate at which an earlier warm-up ended, if any; reaching it again is enough

	// CompilerCPU, if set, returns the CPU time of JIT compilers, which must also have become quiet. On a small
	// machine they take a constant share of the cores for a minute or more, so the rate is flat but too low.
	CompilerCPU func() time.Duration
}

// Warmed is the result of a warm-up.
type Warmed struct {
	Took   time.Duration
	Rate   float64 // the highest mean of a window of steps
	Capped bool    // Max ended the warm-up, so the rate may still have been rising
}

// steadyWithin is the factor by which rates may differ and still count as equal.
const steadyWithin = 1.03

// quietCompilers is the number of cores below which compilers count as quiet. They never stop entirely.
const quietCompilers = 0.15

// Run calls step at least once. A step should last about a second, and returns its rate or another figure
// that rises as the system gets faster.
func (w WarmUp) Run(step func() (float64, error)) (Warmed, error) {
	if w.CompilerCPU == nil {
		w.CompilerCPU = func() time.Duration { return 0 }
	}
	var rates, compilerCores []float64
	best := 0.0
	for begun := time.Now(); ; {
		stepBegun, compiled := time.Now(), w.CompilerCPU()
		rate, err := step()
		if err != nil {
			return Warmed{}, err
		}
		rates = append(rates, rate)
		compilerCores = append(compilerCores, (w.CompilerCPU()-compiled).Seconds()/time.Since(stepBegun).Seconds())
		split := max(0, len(rates)-w.Window)
		best = max(best, mean(rates[split:]))
		result := Warmed{Took: time.Since(begun), Rate: best}
		flat := split >= w.Window && mean(rates[split:]) <= steadyWithin*mean(rates[split-w.Window:split])
		regained := w.Known > 0 && rate*steadyWithin >= w.Known
		if (flat || regained) && mean(compilerCores[split:]) < quietCompilers && result.Took >= w.Min {
			return result, nil
		}
		if result.Took >= w.Max {
			result.Capped = true
			return result, nil
		}
	}
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}
