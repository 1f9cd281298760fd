import SansIO

/// Where a kit finds the backups of its cells.
package protocol BackupFinder<Backup> {
    associatedtype Backup: RecoveryBackup

    /// The cell of the kit.
    var first: String { get }
    /// The further cell whose backup the operator has named, instead of the group's.
    var namedCell: String? { get }

    func place(of cell: String) -> String
    func open(_ cell: String, at place: String) throws -> Backup
    /// Whether a further cell has a backup beside that of the first.
    func hasBackup(of cell: String, beside first: Backup) throws -> Bool
}

/// The machine that takes the cells.
package protocol RecoveryHost<Backup> {
    associatedtype Backup: RecoveryBackup

    /// It throws if the options do not suit the cell.
    func machine(for backup: Backup) throws -> any RecoveryMachine
    /// Nil unless the first cell is installed here, and not superseded.
    func listenersOfFirstCell() throws -> CellListeners?
    /// The cells of the group that are installed here.
    func nodes() throws -> [any GroupNode]
}

package struct CellListeners: Sendable {
    package let enrollment: NodeEndpoint?
    package let peers: NodeEndpoint?

    package init(enrollment: NodeEndpoint?, peers: NodeEndpoint?) {
        self.enrollment = enrollment
        self.peers = peers
    }
}

/// The node of a cell on this machine. A question returns nil while the cell does not respond.
package protocol GroupNode {
    var cell: String { get }
    /// Names the configuration file in messages.
    var configurationName: String { get }

    func isRunning() throws -> Bool
    /// Whether the issuing cell enrolls nodes.
    func isIssuing() throws -> Bool
    /// Whether the leader has work left for its kits, such as the revocation of the lost nodes.
    func hasChores() throws -> Bool
    func accounts() throws -> Set<String>?
    /// Of the issuing cell, by account.
    func grants() throws -> [String: AccountSettlement.Grant]?
    /// What a move of the account is doing; nil if there is none.
    func move(of account: String) throws -> String?
    /// Of the issuing cell. It overrides the present grant.
    func grant(_ account: String, organization: String?, to cell: String) throws
    /// The identities of an account; nil if the cell has none.
    func identities(of account: String) throws -> [UInt8]?
    /// Adds or replaces them, and hosts the account.
    func take(_ identities: [UInt8], of account: String) throws
    /// Removes them. The data stays.
    func remove(_ account: String) throws
    /// Deletes the record of a removed account's suspensions if it has nothing else, because that would keep it from moving here.
    func clearSuspension(of account: String) throws
}
