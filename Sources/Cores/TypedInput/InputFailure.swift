/// Why a file or a typed value cannot be used. A failure about a file never repeats its content, which may be a secret.
package struct InputFailure: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String

    package init(description: String) {
        self.description = description
    }
}
