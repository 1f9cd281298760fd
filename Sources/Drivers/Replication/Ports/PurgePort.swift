/// The progress of a ``PurgeRequest`` in a member's store, in every role. Requests are named by their numbers, and zero is none.
package protocol PurgePort: AnyObject {
    /// The request that the store contains.
    var requested: UInt64 { get }
    /// The last request that this member has carried out.
    var completed: UInt64 { get }
    /// The log has no file from before the request any more.
    func noteTrimmedLog(for request: UInt64)
    /// Names the other members that have not reported the request as completed.
    func note(waitingFor members: [String], for request: UInt64)
}
