/// For whom an ``HTTPClientPort`` sends a request. Callers share what the port has, so that one whose requests hang leaves room for
/// the others.
public struct HTTPCaller: Hashable, Sendable {
    /// The number of the account.
    public let account: UInt64
    /// Tells the callers of an account apart, such as its targets; at least 1.
    public let number: UInt64

    /// Creates a caller.
    public init(account: UInt64, number: UInt64) {
        self.account = account
        self.number = number
    }
}
