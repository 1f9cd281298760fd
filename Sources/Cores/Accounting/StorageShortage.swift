import EventModel

/// What an account, or one of its subscribers, lacks to store something.
package struct StorageShortage: Sendable, Equatable {
    package let account: AccountID
    /// Nil if the account itself lacks the room.
    package let subscriber: AccountID?
    /// By how much it would exceed its limit.
    package let bytes: Int
    /// Its quota or its share, in bytes.
    package let limit: Int
    /// Whether the limit follows from the free space, so that the data of others matters too.
    package let isOfDisk: Bool
}
