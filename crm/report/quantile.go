package report

import (
	"math/big"
	"math/bits"
	"slices"
)

// quantile returns the percentile of a slot's values, unscaled. It interpolates linearly between the two nearest
// values, like SQL's percentile_cont: definition 7 in Hyndman and Fan, "Sample Quantiles in Statistical Packages"
// (1996). The slot must have at least one value.
func (a *accumulator) quantile(slot uint32) *big.Rat {
	unit := big.NewInt(100 * pow10[a.Percent.Scale()])
	rank := big.NewInt(a.cells[slot].n - 1)
	rank, fraction := rank.QuoRem(rank.Mul(rank, big.NewInt(a.Percent.Int())), unit, new(big.Int))
	low, high := neighbors(a.values[slot], a.wideValues[slot], int(rank.Int64()))
	n := fraction.Mul(fraction, new(big.Int).Sub(high, low))
	return new(big.Rat).SetFrac(n.Add(n, new(big.Int).Mul(low, unit)), unit)
}

// neighbors returns the numbers at the indexes k and k+1 in ascending order, or the last one twice. It reorders values.
func neighbors(values []int64, wide []*big.Int, k int) (low, high *big.Int) {
	if len(wide) == 0 {
		selectNth(values, k)
		return big.NewInt(values[k]), big.NewInt(slices.Min(values[min(k+1, len(values)-1):]))
	}
	all := slices.Clone(wide)
	for _, v := range values {
		all = append(all, big.NewInt(v))
	}
	slices.SortFunc(all, (*big.Int).Cmp)
	return all[k], all[min(k+1, len(all)-1)]
}

// selectNth reorders v so that no value before index k is larger than v[k], and none after it is smaller. It is
// Hoare's "Algorithm 65: Find" (1961), which takes linear time on average, and it sorts if the pivots are bad.
func selectNth(v []int64, k int) {
	for tries := 2 * bits.Len(uint(len(v))); len(v) > 12 && tries > 0; tries-- {
		pivot, i, j := v[k], 0, len(v)-1
		for i <= j {
			for v[i] < pivot {
				i++
			}
			for v[j] > pivot {
				j--
			}
			if i <= j {
				v[i], v[j] = v[j], v[i]
				i, j = i+1, j-1
			}
		}
		switch {
		case k <= j:
			v = v[:j+1]
		case k >= i:
			v, k = v[i:], k-i
		default:
			return
		}
	}
	slices.Sort(v)
}
