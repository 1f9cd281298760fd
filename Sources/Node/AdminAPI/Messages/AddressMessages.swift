import NodeSettings
import NodeSupport

package struct AddressInput: AdminBody {
    package static let usage: String = usage(
        #"{"member": NODE, "host": HOST, "add": [HOST, ...], "remove": [HOST, ...]}"#
    )
    package static let isClosed: Bool = true
    /// The member that has `host` now. Without both, `add` and `remove` are names of the whole cell.
    package var member: String?
    package var host: String?
    package var add: [String]?
    package var remove: [String]?
}

package struct AddressView: AdminView {
    /// What is still missing; empty when the change is in force.
    package var pending: [String]
    /// Whether nothing has changed, because the cell does not have the member at that host yet.
    package var isWaiting: Bool
    /// What the operator has to do by other means.
    package var warnings: [String]
}

package struct RetireInput: AdminBody {
    package static let usage: String = usage(#"{"cell": CELL, "confirm": true}"#)
    package static let isClosed: Bool = true
    package var cell: String
    /// Without it, nothing changes.
    package var confirm: Bool?
    /// Also retires a cell that runs and hosts accounts.
    package var force: Bool?
}

package struct RetireView: AdminView {
    package var consequences: [String]
    package var isRetired: Bool
    /// Where the retirement may not be in force.
    package var warnings: [String]
}

extension AddressView {
    package init(_ progress: AddressProgress) {
        self.init(pending: progress.pending, isWaiting: progress.isWaiting, warnings: progress.warnings)
    }
}

extension RetireView {
    package init(_ progress: RetirementProgress) {
        self.init(consequences: progress.consequences, isRetired: progress.isRetired, warnings: progress.warnings)
    }
}
