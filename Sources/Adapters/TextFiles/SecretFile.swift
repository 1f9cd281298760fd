/// The content of a file with one secret, such as a password, a token or a key.
package struct SecretFile: Sendable {
    /// The secret, without white space around it.
    package let secret: String
    /// The content without only its final line breaks, as the edges of version 0.3.0 read it.
    package let untrimmed: String

    /// Reads a file, a pipe or a device. A failure never repeats the content.
    package init(_ path: String) throws(TextFile.Failure) {
        var text: String = try TextFile.read(path, limit: .document)
        while text.last?.isNewline == true { text.removeLast() }
        untrimmed = text
        secret = text.asSecret
    }
}
