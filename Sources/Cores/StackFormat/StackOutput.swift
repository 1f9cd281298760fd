/// An output of a stack.
package struct StackOutput: Equatable, Sendable {
    package let name: String
    /// Nil in a plan if it is not known yet.
    package let value: String?
    package let description: String?
    package let exportName: String?

    package init(name: String, value: String?, description: String? = nil, exportName: String? = nil) {
        self.name = name
        self.value = value
        self.description = description
        self.exportName = exportName
    }
}
