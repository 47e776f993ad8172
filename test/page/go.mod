module github.com/noderes/kubectl-noderes/test/page

go 1.27.0
