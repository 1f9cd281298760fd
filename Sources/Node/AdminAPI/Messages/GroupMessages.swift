import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// The response to `GET /group`.
package struct GroupView: AdminOutput, JSONRecord {
    /// Absent without a group.
    package var record: GroupRecord?
}

package struct LeavingInput: AdminBody {
    package static let usage: String = usage(#"{"cell": CELL, "leaving": true or false}"#)
    package static let isClosed: Bool = true

    package var cell: String
    package var leaving: Bool
}
