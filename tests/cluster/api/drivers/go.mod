module driver

go 1.19

require areg.invalid/areg.git/client/go v0.0.0

replace areg.invalid/areg.git/client/go => ../../../../client/go
