# Turns the files of `weave prepare` into user data (docs/guides/prepared-machines.md). Use this folder as a module.
# It reads no recovery phrase. Terraform's state will contain the admins' keys and the workers' token.

variable "directory" {
  description = "The directory that weave prepare created"
  type        = string
}

variable "package_url" {
  description = "The HTTPS URL from which the machines download weave's Debian package"
  type        = string
}

locals {
  template = "${path.module}/user-data.yaml"
}

output "admins" {
  description = "The user data for each admin, keyed by name"
  sensitive   = true
  value = {
    for name in fileset(var.directory, "*.admin") : trimsuffix(name, ".admin") => templatefile(local.template, {
      secret      = trimspace(file("${var.directory}/${name}"))
      package_url = var.package_url
    })
  }
}

output "worker" {
  description = "The user data for all workers"
  sensitive   = true
  value = templatefile(local.template, {
    secret      = trimspace(file("${var.directory}/workers.token"))
    package_url = var.package_url
  })
}
