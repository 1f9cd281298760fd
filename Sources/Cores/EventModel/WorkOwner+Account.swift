import SansIO

extension WorkOwner {
    /// An account; without one, the node.
    public static func account(_ account: AccountID?) -> WorkOwner { WorkOwner(accountNumber: account?.number) }

    /// The account; nil for the node.
    public var account: AccountID? { accountNumber.flatMap { AccountID(number: $0) } }
}
