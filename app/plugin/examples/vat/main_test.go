package main

import "testing"

func TestValidate_DetectsAWrongLastDigit(t *testing.T) {
	for _, valid := range []string{
		"BE0403019261", "DE136695976", "HR33392005961", "DK13585628", "FR40303265045",
		"LU15027442", "PL8567346215", "PT501964843", "SK2022749619",
	} {
		for _, digit := range "0123456789" {
			number := valid[:len(valid)-1] + string(digit)
			if err := validate(number); (err == nil) != (number == valid) {
				t.Errorf("%s: got %v, but only %s is valid", number, err, valid)
			}
		}
	}
}

func TestValidate_ChecksTheFormat(t *testing.T) {
	for number, want := range map[string]bool{
		"ATU13585627": true, "NL004495445B01": true,
		"": false, "D": false, "DE": false, "US123456789": false, "AT113585627": false, "EE#########": false,
	} {
		if err := validate(number); (err == nil) != want {
			t.Errorf("%q: got %v, want valid=%t", number, err, want)
		}
	}
}
