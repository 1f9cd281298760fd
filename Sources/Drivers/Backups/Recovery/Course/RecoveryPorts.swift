import EventModel
import SansIO

// The ports of `busbar recover`, which the command and the simulator implement (decision 75). Their methods block, and decide nothing.

/// The operator, and the time.
package protocol RecoveryConsole: AnyObject {
    var now: Timestamp { get }
    var uptime: Duration { get }

    func nextRandom() -> UInt64
    func pause(for duration: Duration) throws
    /// Prints a result.
    func say(_ line: String)
    /// Prints a note or a warning.
    func note(_ line: String)
    /// Prints the failure of one of several cells.
    func report(_ error: any Error, of cell: String)
    /// Prints a plan, and throws unless the operator agrees.
    func review(_ plan: ChangePlan, question: String) throws
}

/// A backup that a kit has opened. Nothing here changes it.
package protocol RecoveryBackup {
    /// The URL or the directory.
    var name: String { get }
    var cell: String { get }
    var medium: BackupMedium { get }
    /// False if the files are the kit's own.
    var hasEscrow: Bool { get }
    /// When the kit was written, in RFC 3339.
    var kitTime: String { get }
    /// The certificate of the kit's recovery credential.
    var credential: String? { get }

    func subject(now: Timestamp) throws -> Recovery.Subject
    /// The certificate for peers among the files.
    func formerCertificate() throws -> Certificate?
    func membership() throws -> GroupMembership
    /// The cells among these that the revocation lists in the files have retired.
    func retiredCells(among names: [String]) throws -> [String]
    /// Reads two states of a bucket in a temporary place.
    func accountHistory(until time: Timestamp) throws -> AccountHistory
}

/// The files and the store of one cell, on a machine or in the directory of a rehearsal.
package protocol RecoveryStepPort: AnyObject {
    var certificates: any CertificatePort { get }
    /// Names the configuration file in messages.
    var configurationName: String { get }

    /// Writes the files, for this machine and without the other members.
    func install(_ setup: RecoverySetup) throws
    /// Corrects the cells of the group in the installed files.
    func listCells(of setup: RecoverySetup) throws
    /// A bucket's copy goes on where it has ended. The accounts whose data another cell has are suspended.
    func restore(until time: Timestamp?, homesElsewhere: [AccountID: String]) throws -> RestoredTimes
    func acquaintances() throws -> Acquaintances
    /// The IP address of a host; nil if it has none.
    func resolve(_ host: String) -> String?
    /// The node CA among the installed files.
    func nodeAuthority() throws -> Certificate?
    /// Gives the node a name, new keys, and certificates from that CA.
    func issue(as name: String) throws
    /// Why the node would not serve.
    func obstacles() throws -> [String]
}

package struct RestoredTimes: Sendable {
    /// The recovery point.
    package let data: Timestamp
    /// The time of the state that has supplied the rows that do not go back.
    package let access: Timestamp

    package init(data: Timestamp, access: Timestamp) {
        self.data = data
        self.access = access
    }
}

/// What a data directory has before a recovery.
package enum RecoveryContent: Sendable {
    /// It has no store, but perhaps other files of a node.
    case noStore
    /// An unpromoted copy of the same bucket, which the recovery continues.
    case copy
    /// The store of a cell that a promoted copy has replaced.
    case superseded
    case store
}

/// The place of one cell on the machine that takes it.
package protocol RecoveryMachine: AnyObject {
    var steps: any RecoveryStepPort { get }
    /// Names the data directory in messages.
    var dataName: String { get }
    /// Tells the operator how to start the node.
    var startAdvice: String { get }

    /// Runs the work while no other command installs files here.
    func exclusively(_ work: () throws -> Void) throws
    func storedProgress() throws -> RecoveryProgress?
    func save(_ progress: RecoveryProgress) throws
    func content() throws -> RecoveryContent
    func marker() throws -> Unpromoted?
    func isSuperseded() throws -> Bool
    func requireStopped() throws
    func requireFreePorts(for setup: RecoverySetup) throws
    /// The files that the installation would replace.
    func displacedFiles(by setup: RecoverySetup) throws -> [String]
    func hasAddress(_ ipAddress: String) -> Bool
    func stopNode() throws
    /// Ends a `busbar restore --follow`, if one runs.
    func endFollower() throws
    /// Moves the data away, and returns where it is; nil if there is none.
    func setAside() throws -> String?

    func makeKeys() throws -> RecoveryProgress.Keys
    /// The issuing cell, according to the installed files.
    func registrar() throws -> Registrar
    /// Asks with the kit's credential, and installs the certificates.
    ///
    /// - Throws: `JoinError` if the issuing cell does not agree.
    func enroll(_ order: RecoveryOrder, keys: RecoveryProgress.Keys, at listeners: [NodeEndpoint]) throws
    /// Installs the roots that the node's CA has signed. False if none of the listeners has any.
    func followRoots(for role: AuthorityKind, at listeners: [NodeEndpoint]) throws -> Bool

    /// From now on, a signal that ends the command cancels the switch.
    func beginSwitch(_ request: SwitchRequest)
    /// Repeats the request while other steps block.
    func sustainSwitch()
    func endSwitch()

    /// Whether the operator or the restored store names a bucket.
    func hasBucket() throws -> Bool
    /// Nil if the copy is promoted already.
    func promote(id: UInt64) throws -> CellPromotion.Outcome?
    func promoteWithoutBucket() throws -> CellPromotion.Outcome
    /// Leaves the lost machine's address to `busbar cell set-address`, if the node's certificate names it.
    func beginAddressChange() throws
    /// Starts the node, and waits until it serves.
    func startNode(named name: String) throws
    /// Gets the certificate for this machine's address, if that is pending. Returns what is left to the operator.
    func completeAddressChange(isServing: Bool) throws -> String?
}

/// The temporary place in which one cell is rehearsed.
package protocol RehearsalMachine: AnyObject {
    var steps: any RecoveryStepPort { get }

    /// Throws if the restored store is corrupt.
    func verifyStore() throws
    /// Gives the node a name, and a certificate from a CA that only it trusts.
    func standIn(as name: String) throws
    /// Renews the store as a promotion does.
    func renew(id: UInt64) throws
    /// Runs the node in isolation, and returns what there is to say about it.
    func serve() throws -> [String]
    /// Removes all that the rehearsal has written.
    func remove()
}

/// What a serving cell says about its continuous backup.
package enum PresentBackup: Equatable, Sendable {
    case off
    case on(url: String, checkpoint: Timestamp?)
}

/// The machine on which `busbar recover --rehearse` runs.
package protocol RehearsalHost<Backup> {
    associatedtype Backup: RecoveryBackup

    /// Whether the group itself has confirmed that none of the rehearsed cells is removed.
    var hasCheckedRemovals: Bool { get }

    func makeRehearsal(of backup: Backup) throws -> any RehearsalMachine
    /// Nil unless a node of the cell runs on this machine.
    func presentBackup(of backup: Backup) throws -> PresentBackup?
    /// Tells that node that a rehearsal has passed, or else the operator how to do so.
    func recordRehearsal(of backup: Backup)
}
