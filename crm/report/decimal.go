package report

import (
	"math/big"
	"math/bits"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

var pow10 = func() (p [19]int64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = p[i-1] * 10
	}
	return p
}()

// mul returns a·b and whether it fits.
func mul(a, b int64) (int64, bool) {
	const half = 1 << 31
	if uint64(a+half) < 2*half && uint64(b+half) < 2*half {
		return a * b, true
	}
	hi, lo := bits.Mul64(magnitude(a), magnitude(b))
	if (a < 0) != (b < 0) {
		return -int64(lo), hi == 0 && lo <= 1<<63
	}
	return int64(lo), hi == 0 && lo < 1<<63
}

// add returns a+b and whether it fits.
func add(a, b int64) (int64, bool) {
	c := a + b
	return c, (a^c)&(b^c) >= 0
}

// divHalfEven returns a/b, rounded half to even. b must not be 0, and a must not be math.MinInt64.
func divHalfEven(a, b int64) int64 {
	q, rest := a/b, magnitude(a%b)
	if missing := magnitude(b) - rest; rest < missing || rest == missing && q%2 == 0 {
		return q
	}
	if (a < 0) != (b < 0) {
		return q - 1
	}
	return q + 1
}

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

// decimalValue returns n·10^-scale like decimalWithDigits, rounding half to even if a Value cannot hold it
// exactly. It returns false if the integer part does not fit.
func decimalValue(n *big.Int, scale int, digits uint8, currency string) (crm.Value, bool) {
	for keep := min(scale, crm.MaxScale); keep >= 0; keep-- {
		if q := decimal.HalfEven(n, decimal.Pow10(scale-keep)); q.IsInt64() {
			return decimalWithDigits(q.Int64(), uint8(keep), digits, currency), true
		}
	}
	return crm.Value{}, false
}

// decimalWithDigits returns n·10^-scale with digits decimal places. It uses more if the value needs them,
// and fewer if they would overflow.
func decimalWithDigits(n int64, scale, digits uint8, currency string) crm.Value {
	for scale > digits && n%10 == 0 {
		n, scale = n/10, scale-1
	}
	for scale < digits {
		longer, fits := mul(n, 10)
		if !fits {
			break
		}
		n, scale = longer, scale+1
	}
	return crm.DecimalValue(n, scale, currency)
}

// Round rounds a Decimal half to even to at most digits decimal places. It returns other values unchanged.
func Round(v crm.Value, digits uint8) crm.Value {
	if v.Kind() != crm.Decimal || v.Scale() <= digits {
		return v
	}
	n := decimal.HalfEven(big.NewInt(v.Int()), decimal.Pow10(int(v.Scale()-digits)))
	return crm.DecimalValue(n.Int64(), digits, v.Currency())
}
