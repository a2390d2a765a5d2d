package harness

import "time"

// WarmUp repeats a load in steps until its rate stops rising.
type WarmUp struct {
	Min, Max time.Duration // Max takes precedence
	Window   int           // the mean rate of so many steps is compared with that of the steps before them
	Known    float64       // the rate at which an earlier warm-up ended, if any; reaching it again is enough
}

// Warmed is the result of a warm-up.
type Warmed struct {
	Took   time.Duration
	Rate   float64 // the mean of the last steps
	Capped bool    // Max ended the warm-up, so the rate may still have been rising
}

// steadyWithin is the factor by which rates may differ and still count as equal.
const steadyWithin = 1.03

// Run calls step at least once. A step should last about a second, and returns its rate or another figure
// that rises as the system gets faster.
func (w WarmUp) Run(step func() (float64, error)) (Warmed, error) {
	var rates []float64
	for begun := time.Now(); ; {
		rate, err := step()
		if err != nil {
			return Warmed{}, err
		}
		rates = append(rates, rate)
		split := max(0, len(rates)-w.Window)
		result := Warmed{Took: time.Since(begun), Rate: mean(rates[split:])}
		flat := split >= w.Window && result.Rate <= steadyWithin*mean(rates[split-w.Window:split])
		regained := w.Known > 0 && rate*steadyWithin >= w.Known
		if (flat || regained) && result.Took >= w.Min {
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
