module areg.invalid/areg.git/client/go

go 1.19
