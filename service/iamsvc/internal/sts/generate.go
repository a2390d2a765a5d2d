package sts

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen sts AssumeRole AssumeRoleWithWebIdentity
