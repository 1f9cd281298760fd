import SigV4

/// The access keys that may sign API calls, with the principal of each.
public struct AccessKeys: Sendable {
    /// A key.
    public final class Key: Sendable {
        /// The secret by which signatures are verified.
        public let credential: SigV4Credential
        /// The principal that signs with the key.
        public let caller: Caller

        /// Creates a key.
        public init(credential: SigV4Credential, caller: Caller) {
            self.credential = credential
            self.caller = caller
        }
    }

    private var keys: [String: Key] = [:]

    /// The users that client certificates prove, by a URI or DNS name of the certificate. They count only for CloudEvents.
    public var certificates: [String: Caller] = [:]

    /// Creates an empty directory.
    public init() {}

    /// The key of that id. Setting nil removes it.
    public subscript(id: String) -> Key? {
        get { keys[id] }
        set { keys[id] = newValue }
    }
}
