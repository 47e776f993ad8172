package questions

// testdata has the recordings of package diagnose, which cases and labs use too.
const testdata = "../../../testdata/"
