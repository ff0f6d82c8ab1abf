// Package decimal rounds exact decimals whose intermediate values may exceed 64 bits.
//
// A decimal is an integer n and a scale s, and represents n × 10^-s.
package decimal

import "math/big"

// powers caches the powers of ten that sums and products of values need. It is read-only.
var powers = func() (p [64]*big.Int) {
	p[0] = big.NewInt(1)
	for i := 1; i < len(p); i++ {
		p[i] = new(big.Int).Mul(p[i-1], big.NewInt(10))
	}
	return p
}()

// Pow10 returns 10^n for n >= 0. The caller must not modify the result.
func Pow10(n int) *big.Int {
	if n < len(powers) {
		return powers[n]
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// HalfEven returns n/d rounded to the nearest integer, with ties to even. d must be positive.
func HalfEven(n, d *big.Int) *big.Int {
	q, r := new(big.Int).DivMod(n, d, new(big.Int)) // 0 <= r < d
	switch c := r.Lsh(r, 1).Cmp(d); {
	case c > 0, c == 0 && q.Bit(0) == 1:
		q.Add(q, big.NewInt(1))
	}
	return q
}

// HalfAway returns n/d rounded to the nearest integer, with ties away from zero, as on invoices. d must be
// positive.
func HalfAway(n, d *big.Int) *big.Int {
	q, r := new(big.Int).QuoRem(n, d, new(big.Int)) // r has the sign of n
	if r.Lsh(r, 1).CmpAbs(d) >= 0 {
		q.Add(q, big.NewInt(int64(n.Sign())))
	}
	return q
}
