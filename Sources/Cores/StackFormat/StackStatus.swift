/// How far the last command on a stack has come.
package enum StackStatus: String, Sendable {
    case deploying
    case cleaningUp = "cleaning-up"
    case rollingBack = "rolling-back"
    case deleting
    case deployed
    case rolledBack = "rolled-back"
    /// A rollback, a cleanup or a deletion has left something.
    case incomplete
    /// The record is corrupt, or has a later format.
    case unreadable
}
