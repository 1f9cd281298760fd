/// Why some bytes are not a valid frame.
public struct FrameError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kinds of error.
    public enum Code: String, Hashable, Sendable {
        /// The bytes end within a value.
        case truncated
        /// The bytes do not start like a frame of this kind.
        case notAFrame
        /// This side does not support the version.
        case unsupportedVersion
        /// A length or a number exceeds its limit.
        case tooLarge
        /// Another error, which the message describes.
        case malformed
    }

    /// The kind of error.
    public var code: Code
    /// What is wrong, for a person.
    public var message: String

    /// Creates an error.
    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// Code and message.
    public var description: String { "\(code.rawValue): \(message)" }
}
