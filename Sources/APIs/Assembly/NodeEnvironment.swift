import AWSWire
import AccountMigration
import Brokers
import Cluster
import EventModel
import Functions
import HTTPTargets
import Router
import SansIO
import ServiceKit
import Sessions
import SigV4
import StorePorts

/// Everything that a node takes from outside. Production has `SystemEnvironment`; the simulator and the tests have
/// `MemoryEnvironment`. An optional port is one that a configuration can turn off.
package protocol NodeEnvironment: RouterEnvironment {
    var clock: any ClockPort { get }
    /// Seeds ids and jitter.
    var seed: UInt64 { get }

    var store: any StorePort { get }
    var cipher: any CipherPort { get }
    /// Compresses large payloads before they are encrypted.
    var compressor: (any CompressionPort)? { get }
    /// Decompresses the bodies of requests.
    var gunzip: Gunzip { get }
    var digest: any SigV4Digest { get }
    var codeInspector: CodeInspector { get }
    /// Keeps the identities of accounts that move.
    var identities: (any IdentityKeeper)? { get }

    var clients: TargetClients? { get }
    var brokerNetwork: any BrokerNetwork { get }
    var issuers: any WebIdentityPort { get }
    var network: (any PeerNetwork)? { get }

    /// The node of the cell with this name.
    func node(ofCell name: String) -> Result<PeerNode, MoveFault>
    /// Whether the cell with this name is retired, or is a revoked edge. Nothing waits for such a cell.
    func isGone(cell name: String) -> Bool
    /// Describes the remote cell that hosts an account, in lines for a person.
    func describeCell(hosting account: AccountID) -> [String]
    /// Called when encryption begins.
    func encryptHistory(with key: BlockCipher)
    func report(corruption: StoreError)
}
