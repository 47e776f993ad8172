// Package questions tests single answers of package diagnose through its exported functions.
package questions
