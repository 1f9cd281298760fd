/// Why a node cannot be invited, or cannot join.
package struct JoinFailure: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
