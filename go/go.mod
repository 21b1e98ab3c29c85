module odradektest

go 1.21
