/// What identifies this release. Every release raises the version (docs/operations/upgrades.md).
package enum Release {
    package static let version: String = "0.6.0"
}
