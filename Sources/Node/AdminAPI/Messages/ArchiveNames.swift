import NodeSupport

/// The archives of a cell that have one name.
package struct ArchiveNamesView: AdminView {
    package var arns: [String]
}
