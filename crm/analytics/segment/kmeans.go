package segment

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"gonum.org/v1/gonum/floats"
)

const (
	restarts      = 8
	maxIterations = 100
	// A refit keeps the clusters that grow from the previous ones unless others have less than this share of their
	// squared error, so that customers do not move between solutions that are about equally good.
	replaceBelow = 0.9
)

// kMeans returns k centers that each have at least minClusterSize points, or nil if it finds none. previous is
// nil, or assigns each point to one of k earlier clusters. The error comes from ctx.
func kMeans(ctx context.Context, points [][]float64, k int, previous []int) (best [][]float64, _ error) {
	least, rng := math.Inf(1), rand.New(rand.NewPCG(1, 1))
	if previous != nil {
		start, _ := means(points, previous, k)
		best, least = lloyd(ctx, points, start)
		least *= replaceBelow
	}
	for range restarts {
		if centers, cost := lloyd(ctx, points, seedCenters(points, k, rng)); cost < least {
			best, least = centers, cost
		}
	}
	return best, ctx.Err()
}

// seedCenters follows Arthur and Vassilvitskii, "k-means++: The Advantages of Careful Seeding" (2007).
func seedCenters(points [][]float64, k int, rng *rand.Rand) [][]float64 {
	centers, weights := [][]float64{points[rng.IntN(len(points))]}, make([]float64, len(points))
	for len(centers) < k {
		for i, p := range points {
			_, weights[i] = nearest(centers, p)
		}
		floats.CumSum(weights, weights)
		i, _ := slices.BinarySearch(weights, rng.Float64()*weights[len(weights)-1])
		centers = append(centers, points[i])
	}
	return centers
}

// lloyd improves the centers (Lloyd, "Least Squares Quantization in PCM", 1982), and returns them with their
// squared error. It returns nil and infinity if a cluster ends up too small.
func lloyd(ctx context.Context, points, centers [][]float64) ([][]float64, float64) {
	groups, last := make([]int, len(points)), math.Inf(1)
	for n := 1; ctx.Err() == nil; n++ {
		cost := 0.0
		for i, p := range points {
			g, d := nearest(centers, p)
			groups[i], cost = g, cost+d
		}
		next, sizes := means(points, groups, len(centers))
		if last-cost <= 1e-5*cost || n == maxIterations {
			if slices.Min(sizes) < minClusterSize {
				break
			}
			return centers, cost
		}
		centers, last = next, cost
	}
	return nil, math.Inf(1)
}

func means(points [][]float64, groups []int, k int) (centers [][]float64, sizes []int) {
	centers, sizes = matrix(k, len(points[0])), make([]int, k)
	for i, g := range groups {
		floats.Add(centers[g], points[i])
		sizes[g]++
	}
	for g, c := range centers {
		floats.Scale(1/float64(max(sizes[g], 1)), c)
	}
	return centers, sizes
}

func matrix(rows, columns int) [][]float64 {
	return slices.Collect(slices.Chunk(make([]float64, rows*columns), columns))
}

// nearest returns the first of the closest centers, and its squared distance.
func nearest(centers [][]float64, p []float64) (index int, least float64) {
	least = math.Inf(1)
	for g, c := range centers {
		d := 0.0
		for j, v := range p {
			d += (v - c[j]) * (v - c[j])
		}
		if d < least {
			index, least = g, d
		}
	}
	return index, least
}
