// Package terraform tests Runnel with OpenTofu and Terraform's AWS provider: Glue resources and a
// delivery stream to every destination must apply, update and destroy, and the plan after each apply
// must be empty. The tests have the build tag real and need install.sh.
package terraform
