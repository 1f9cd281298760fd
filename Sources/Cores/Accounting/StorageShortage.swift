import EventModel

/// What an account lacks to store something.
package struct StorageShortage: Sendable, Equatable {
    package let account: AccountID
    /// By how much it would exceed its limit.
    package let bytes: Int
    /// Its quota or its share, in bytes.
    package let limit: Int
}
