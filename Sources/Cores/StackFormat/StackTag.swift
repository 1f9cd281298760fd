import SansIO

/// A tag of a stack, which goes to each of its resources that has tags.
package struct StackTag: Equatable, Sendable {
    @TextKey package var key: String
    @TextKey package var value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }
}
