module odradektest

go 1.27
